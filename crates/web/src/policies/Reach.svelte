<!-- The offices and integrations that have a policy. -->
<script lang="ts">
  import { withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import type { Policy, Status } from '../lib/types';
  import { withFields } from './amendments';
  import { appliesTo } from './audience';
  import MissingSystems from './MissingSystems.svelte';

  let { policy }: { policy: Policy } = $props();
  const status = reading(() => withQuery('/v1/status', { policy: policy.policy }), (answer: Status) => answer, () => true, 2000);
</script>

{#if status.value?.policy}
  {const adopted = $derived(withFields(policy.content, { 'fasti:offices': policy.terms?.payload['fasti:offices'] ?? null }))}
  {const offices = $derived(status.value.policy.offices.filter((it) => appliesTo(adopted, it.office)))}
  {const systems = $derived(offices.flatMap((it) => it.systems))}
  {const total = $derived(systems.length + (status.value.policy.missing?.length ?? 0))}
  {const lacks = $derived([...offices.filter((it) => !it.holds).map((it) => it.name), ...offices.flatMap((it) => it.systems.filter((system) => system.status !== 'confirmed').map((system) => `${system.name} (${it.name})`))])}
  <section aria-labelledby="reach">
    <h2 id="reach">{t.policies.reach}</h2>
    <p role="status">{t.policies.heldBy(offices.filter((it) => it.holds).length, offices.length)}{total > 0 ? ` · ${t.policies.confirmedBy(systems.filter((it) => it.status === 'confirmed').length, total)}` : ''}</p>
    {#if lacks.length > 0}<p>{t.policies.notYet(lacks.join(', '))}</p>{/if}
    <MissingSystems status={status.value} />
  </section>
{/if}
