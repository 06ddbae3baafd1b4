<!-- The policies that one of this office's systems lacks, and gets only if they are sent again. -->
<script lang="ts">
  import type { MissingPolicy, SystemSummary } from '../lib/answers';
  import { post, segment } from '../lib/api';
  import { undoably } from '../lib/notices.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';

  let { system }: { system: SystemSummary } = $props();
  const more = $derived(system.missing - system.missing_policies.length);

  const resend = ({ uid }: MissingPolicy) => undoably(() => post(`/v1/subscriptions/${segment(system.name)}/replay`, { uid }), t.systems.deliversAgain(system.name));
</script>

<h3>{t.systems.lacks(system.missing)}</h3>
<ul class="owed missing">
  {#each system.missing_policies as missing (missing.policy)}
    <li>
      <a href={href('policies', missing.policy)}>{missing.policy}</a>
      {#if login.isOperator}<button type="button" class="small" aria-label="{t.systems.deliverAgain}: {missing.policy}" onclick={() => resend(missing)}>{t.systems.deliverAgain}</button>{/if}
    </li>
  {/each}
</ul>
{#if more > 0}<p class="quiet">{t.calendar.more(more)}{#if login.isOperator}{`. ${t.remedies.resendAll(t.systems.again, t.systems.whatAll)}`}{/if}</p>{/if}
