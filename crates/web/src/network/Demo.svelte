<!-- The controls of `fasti demo`. They act on the demo's real nodes, through a route that only those nodes have. -->
<script lang="ts">
  import { post } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { atWall } from '../lib/time';
  import { words } from '../texts/network';
  import type { OfficeView } from './offices';

  /** One office's copy of the policy that visitors edit. */
  interface Side {
    office: string;
    name: string;
    disconnected: boolean;
    title: string;
    date: string;
    description: string | null;
  }

  interface State {
    sides: Side[];
    /** The name of the office whose system is broken. */
    broken: string | null;
    /** The offices whose systems work. */
    systems: { office: string; name: string }[];
  }

  /** `target` is the office to disconnect. */
  let { target, watch }: { target: OfficeView; watch: (uid: string) => void } = $props();
  const EVERY_MS = 1000;
  const FIELDS = ['date', 'description'] as const;

  const read = reading(() => '/demo', (state: State) => state, () => true, EVERY_MS);
  const sides = $derived(read.value?.sides ?? []);
  const broken = $derived(read.value?.broken);
  const system = $derived(read.value?.systems.find(({ office }) => office === target.id) ?? read.value?.systems[0]);
  const away = $derived(sides.find((side) => side.disconnected));
  const differs = (field: (typeof FIELDS)[number]) => sides.some((side) => side[field] !== sides[0]![field]);

  let isBusy = $state(false);
  let hasPublished = $state(false);
  let hasEdited = $state(false);
  /** The UID of the edited policy. Reconnecting shows its conflict. */
  let edited: string | null = null;
  const next = $derived(away ? (FIELDS.some(differs) ? 'reconnect' : 'edit') : hasPublished ? 'disconnect' : 'publish');

  /** The two copies as they last differed during a disconnection. */
  let diverged = $state.raw<Side[]>([]);
  $effect(() => {
    if (away) diverged = FIELDS.some(differs) ? sides : [];
  });
  const merged = $derived(diverged.length > 0 && !away && !FIELDS.some(differs) ? sides[0] : undefined);
  const sentencesOf = ({ description }: Side) => description?.split(/(?<=[.!?])\s+/) ?? [];

  /** The side that alone had a part of the merged policy. */
  function sourceOf(had: (side: Side) => boolean): Side | undefined {
    const sources = diverged.filter(had);
    return sources.length === 1 ? sources[0] : undefined;
  }

  const steps = $derived([
    { action: 'publish', label: words.demo.publish, isPossible: true },
    { action: 'disconnect', label: words.demo.disconnect(away?.name ?? target.name), isPossible: !away },
    { action: 'edit', label: words.demo.edit, isPossible: Boolean(away) },
    { action: 'reconnect', label: words.demo.reconnect, isPossible: Boolean(away) },
    { action: broken ? 'repair' : 'break', label: broken ? words.demo.repair(broken) : words.demo.break(system?.name ?? target.name), isPossible: Boolean(broken ?? system) },
  ] as const);

  async function act(action: (typeof steps)[number]['action'] | 'move', details: object = {}) {
    isBusy = true;
    try {
      const { uid } = await post<{ uid: string | null }>('/demo', { action, ...(action === 'disconnect' && { office: target.id }), ...(action === 'break' && { office: system?.office }), ...details });
      hasPublished ||= action === 'publish';
      if (action === 'edit' || action === 'disconnect' || (action === 'move' && away)) hasEdited = action !== 'disconnect';
      if (action === 'edit' || action === 'move') edited = uid;
      const watched = action === 'reconnect' && hasEdited ? edited : uid;
      if (watched) watch(watched);
    } catch (error) {
      notices.fail(error);
    } finally {
      isBusy = false;
    }
  }
</script>

<section class="card demo" aria-labelledby="demo-title">
  <h2 id="demo-title">{words.demo.title}</h2>
  <ol>
    {#each steps as { action, label, isPossible }, at (at)}
      <!-- A disabled button would lose the keyboard's focus. -->
      <li><button type="button" class={{ primary: action === next }} aria-disabled={!isPossible || isBusy} onclick={() => isPossible && !isBusy && act(action)}>{label}</button></li>
    {/each}
  </ol>
  <p class="quiet" role="status">
    {#if broken}{words.demo.broken}{:else if hasEdited && !away && !FIELDS.some(differs)}{words.demo.merged}{:else}{words.demo.hints[next]}{/if}
  </p>
</section>

{#snippet part(text: string, source: Side | undefined)}
  {#if source}<li data-side={diverged.indexOf(source)}><mark>{text}</mark> <span class="quiet">{words.demo.from(source.name)}</span></li>
  {:else}<li>{text}</li>{/if}
{/snippet}

{#if sides.length > 0}
  <div class="card copies">
    <h2>{sides[0]!.title}</h2>
    {#if merged}
      <ul aria-label={words.demo.result}>
        {@render part(`${words.demo.fields.date}: ${atWall(merged.date, true)}`, sourceOf(({ date }) => date === merged.date))}
        {#each sentencesOf(merged) as sentence, index (index)}{@render part(sentence, sourceOf((side) => sentencesOf(side).includes(sentence)))}{/each}
      </ul>
    {/if}
    <table aria-label={words.demo.copies}>
      <thead><tr><td></td>{#each sides as side (side.office)}<th scope="col">{side.name}</th>{/each}</tr></thead>
      <tbody>
        {#each merged ? FIELDS.slice(0, 1) : FIELDS as field (field)}
          <tr class={{ differs: differs(field) }}><th scope="row">{words.demo.fields[field]}</th>{#each sides as side (side.office)}<td>
            {#if field === 'date'}
              <!-- Typing a year passes through dates before `min`. -->
              <input type="date" required min="2000-01-01" max="2099-12-31" value={side.date} aria-label={words.demo.moveAt(side.name)}
                onchange={({ currentTarget: input }) => input.validity.valid && act('move', { office: side.office, date: input.value })} />
            {:else}{side[field]}{/if}
          </td>{/each}</tr>
        {/each}
      </tbody>
    </table>
  </div>
{/if}
