<!-- The state of each sign-off request at one office. -->
<script lang="ts">
  import type { Duty } from '../lib/answers';
  import { t } from './texts';
  import { atWall, isDay } from '../lib/time';
  import { atDue } from './midnight';

  let { duties }: { duties: Duty[] } = $props();
</script>

{#each duties as { request, due, state, signed } (request)}
  <p class="duty">
    {isDay(request) ? `${t.timeline.amendment(atWall(request, true))} · ` : duties.length > 1 ? `${t.timeline.original} · ` : ''}{t.signOff.due(signed ? atWall(due, true) : atDue(due))}
    <span class={['badge', { good: state === 'signed', warning: state === 'late', bad: state === 'overdue' || state === 'missed' }]}>{t.timeline.duties[state]}</span>
    {signed ? atWall(signed, true) : ''}
  </p>
{/each}
