<!-- The integrations that should have a policy and were not sent it, each with the remedy. -->
<script lang="ts">
  import type { Status } from '../lib/answers';
  import { t } from '../lib/texts';

  let { status }: { status: Status } = $props();
</script>

{#each status.policy?.missing ?? [] as missing, index (index)}
  <p class="note">
    <strong>{t.systems[missing.outdated ? 'outdated' : 'missing'](missing.system, missing.office_name)}</strong>
    {t.systems.missingRemedy(missing.office_name, [t.menu.systems, t.systems.again, t.systems.whatAll].join(' › '))}
  </p>
{/each}
