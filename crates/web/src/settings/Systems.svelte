<!-- External systems: how each fares, what it waits for, and how it gets that. -->
<script lang="ts">
  import { ask, post, segment } from '../lib/api';
  import { hasAddOns } from '../lib/build';
  import { directory } from '../lib/directory.svelte';
  import { notices, undoably } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { scrolls } from '../lib/scrolls';
  import { login } from '../lib/session.svelte';
  import State from '../lib/State.svelte';
  import { STATES, queueOf, readSystems } from '../lib/systems';
  import type { Subscription } from '../lib/types';
  import AddIntegration from './AddIntegration.svelte';
  import Attempts from './Attempts.svelte';
  import EditIntegration from './EditIntegration.svelte';
  import HeldChanges from './HeldChanges.svelte';
  import { needsKind, serviceOf } from './integration';
  import Missing from './Missing.svelte';
  import Owed from './Owed.svelte';
  import Replay from './Replay.svelte';
  import { confirmRemoval } from './removal';
  import { t } from './texts';

  /** Attempts are no changes of the calendar. */
  const EVERY_MS = 1500;
  const systems = reading(
    () => '/v1/subscriptions',
    (it: { subscriptions: Subscription[] }) => it.subscriptions,
    () => true,
    EVERY_MS,
  );
  const summaries = readSystems();
  const status = $derived(directory.status.value);
  const elsewhere = $derived(status && !status.not_admitted ? (summaries.value ?? []).filter(({ office }) => office !== status.office) : []);
  const summaryOf = (system: Subscription) => summaries.value?.find(({ office, name }) => office === status?.office && name === system.name);

  let isAdding = $state(false);
  let adding = $state<ReturnType<typeof AddIntegration>>();
  let edited = $state.raw<Subscription | null>(null);
  let replayed = $state<Subscription | null>(null);

  /** Does something to a system, and says what became of it. */
  async function act(what: () => Promise<unknown>, done: string) {
    try {
      await what();
      notices.tell(done);
    } catch (error) {
      notices.fail(error);
    }
  }

  const to = (system: Subscription) => `/v1/subscriptions/${segment(system.id)}`;
  /** Without the add-ons, the node cannot change the target of a calendar or a feed. */
  const isEditable = (system: Subscription) => hasAddOns || [null, 'webhook'].includes(serviceOf(system));
  const isOff = ({ state }: Subscription) => state === 'paused' || state === 'gone';

  /** Whatever it waits for is tried at once when it is told not to pause. */
  const setPaused = (system: Subscription, paused: boolean) => () => ask('PATCH', to(system), { paused });
  const pause = (system: Subscription) => undoably(setPaused(system, true), t.systems.paused(system.name), setPaused(system, false));
  function resume(system: Subscription) {
    const done = t.systems.tried(system.name);
    if (isOff(system)) return void undoably(setPaused(system, false), done, setPaused(system, true));
    // A retry must not end a pause that a colleague has just begun.
    void act(() => ask('PATCH', to(system), { paused: false, seen: { paused: false } }), done);
  }

  const test = (system: Subscription) =>
    act(async () => {
      const { problem } = await post<{ problem?: string }>(`${to(system)}/test`);
      adding?.noteTest(system.id);
      if (problem) throw new Error(`${system.name}: ${problem}`);
    }, t.systems.answered(system.name));

  function remove(system: Subscription): Promise<boolean> {
    const queued = system.pending + system.dead;
    const text = queued > 0 ? `${t.systems.drops(queued)} ${t.frame.isFinal}` : t.frame.isFinal;
    return confirmRemoval(system.name, to(system), { text });
  }
</script>

<header class="bar">
  <h1>{t.menu.systems}</h1>
  {#if login.isOperator}<button type="button" class={['end', { primary: !isAdding }]} aria-expanded={isAdding} onclick={() => (isAdding = !isAdding)}>{t.systems.add}</button>{/if}
</header>
<!-- No dialog: a click beside it would take the secret, which is not shown again. -->
{#if isAdding}
  <section class="card" aria-label={t.systems.add}><AddIntegration bind:this={adding} /></section>
{/if}
{#if systems.problem ?? summaries.problem}<p class="problem" role="alert">{systems.problem ?? summaries.problem}</p>{/if}
{#if systems.value?.length === 0}<p class="empty">{t.systems.none}</p>{/if}
{#each systems.value ?? [] as system (system.id)}
  {const summary = $derived(summaryOf(system))}
  <article class="card" aria-labelledby={system.id}>
    <header class="bar">
      <h2 id={system.id}>{system.name}</h2>
      {#if summary}<State state={summary.condition === 'failing' && system.test_failed ? 'testFailed' : STATES[summary.condition]} />{/if}
      {#if login.isOperator && (isOff(system) || system.pending > 0 || (system.state === 'failing' && !system.test_failed))}
        <button type="button" class="primary" onclick={() => resume(system)}>{isOff(system) ? t.systems.resume : t.needs.deliver}</button>
      {/if}
    </header>
    <p class="quiet url">{system.url}</p>
    {#if needsKind(system)}<p>{t.remedies.kind(t.event.edit)}</p>
    {:else if summary?.condition === 'needs_attention' && login.isOperator}<HeldChanges {system} />
    {:else if system.problem}<p class="url" lang="en">{system.problem}</p>{/if}
    {#if login.isOperator}
      <div class="buttons">
        {#if isEditable(system)}<button type="button" class="small" onclick={() => (edited = system)}>{t.event.edit}</button>{/if}
        <button type="button" class="small" onclick={() => (replayed = system)}>{t.systems.again}</button>
        <button type="button" class="small" onclick={() => test(system)}>{t.systems.test}</button>
        {#if !isOff(system)}<button type="button" class="small" onclick={() => pause(system)}>{t.systems.pause}</button>{/if}
        <button type="button" class="small danger" onclick={() => remove(system)}>{t.systems.remove}</button>
      </div>
    {/if}
    {#if system.pending + system.dead > 0}
      <h3>{queueOf(system)}</h3>
      <Owed {system} />
    {/if}
    {#if summary?.missing}<Missing system={summary} />{/if}
    <Attempts subscription={system.id} />
  </article>
{/each}
{#if elsewhere.length > 0}
  <section aria-labelledby="elsewhere">
    <h2 id="elsewhere">{t.systems.elsewhere}</h2>
    <p class="quiet">{t.systems.theirs}</p>
    <div class="scroll" {@attach scrolls}>
      <table>
        <thead><tr><th scope="col">{t.systems.system}</th><th scope="col">{t.systems.state}</th><th scope="col">{t.systems.waits}</th></tr></thead>
        <tbody>
          {#each elsewhere as system, index (index)}
            <tr>
              <th scope="row">{system.name} <span class="quiet">{system.office_name}</span></th>
              <td><State state={STATES[system.condition]} /></td>
              <td>{system.condition === 'unknown' ? t.systems.unknown : queueOf(system) || t.systems.noneQueued}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  </section>
{/if}
{#if edited}<EditIntegration system={edited} saved={(system, isReconnected) => isReconnected && void test(system)} close={() => (edited = null)} />{/if}
{#if replayed}<Replay system={replayed} done={() => (replayed = null)} />{/if}
