<!-- The integrations that should have a policy and were not sent it, each with the remedy, and those whose confirmation is doubtful. -->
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
{#each status.policy?.web_pages ?? [] as reply, index (index)}
  <p class="note">{t.systems.webPage(reply.system, reply.office_name)}</p>
{/each}
