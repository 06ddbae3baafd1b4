<!-- The values that lost a conflict, each with the value that was kept. -->
<script lang="ts">
  import type { UserDuty } from '../lib/answers';
  import { withoutMarkup } from '../lib/matches';
  import { t } from '../lib/texts';
  import { withReadableDays } from '../lib/time';
  import { signer } from '../views/said';
  import { nameOfTerm } from './labels';

  let { values = [] }: { values: UserDuty['overruled'] } = $props();
  const readable = (value: string): string => withReadableDays(withoutMarkup(value)) || t.needs.noPassage;
</script>

{#each values as { label, field, amendment, by, value, kept }, index (index)}
  <span class="overruled">
    <strong>{nameOfTerm(label, field, amendment)}</strong>
    <span class="quiet">{signer(by)}</span> <del>{readable(value)}</del>
    <span class="quiet">{t.needs.chosen}</span> <span>{readable(kept)}</span>
  </span>
{/each}
