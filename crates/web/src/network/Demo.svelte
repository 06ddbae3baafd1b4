<!-- The controls of `fasti demo`. They act on the demo's real nodes, through a route that only those nodes have. -->
<script lang="ts">
  import { post } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { readersLocale } from '../lib/texts';
  import { words } from '../texts/network';
  import type { OfficeView } from './offices';

  /** One office's copy of the policy that visitors edit. */
  interface Side {
    office: string;
    name: string;
    disconnected: boolean;
    title: string;
    description: string | null;
    budget: number | null;
  }

  /** `target` is the office to disconnect. */
  let { target, watch }: { target: OfficeView; watch: (uid: string) => void } = $props();
  const EVERY_MS = 1000;
  const FIELDS = ['title', 'budget', 'description'] as const;

  const read = reading(() => '/demo', ({ sides }: { sides: Side[] }) => sides, () => true, EVERY_MS);
  const sides = $derived(read.value ?? []);
  const away = $derived(sides.find((side) => side.disconnected));
  const differs = (field: (typeof FIELDS)[number]) => sides.some((side) => side[field] !== sides[0]![field]);

  let isBusy = $state(false);
  let hasPublished = $state(false);
  let hasEdited = $state(false);
  const next = $derived(away ? (FIELDS.some(differs) ? 'reconnect' : 'edit') : hasPublished ? 'disconnect' : 'publish');
  const steps = $derived([
    { action: 'publish', label: words.demo.publish, isPossible: true },
    { action: 'disconnect', label: words.demo.disconnect(away?.name ?? target.name), isPossible: !away },
    { action: 'edit', label: words.demo.edit, isPossible: Boolean(away) },
    { action: 'reconnect', label: words.demo.reconnect, isPossible: Boolean(away) },
  ] as const);

  async function act(action: (typeof steps)[number]['action']) {
    isBusy = true;
    try {
      const { uid } = await post<{ uid: string | null }>('/demo', { action, ...(action === 'disconnect' && { office: target.id }) });
      hasPublished ||= action === 'publish';
      if (action === 'edit' || action === 'disconnect') hasEdited = action === 'edit';
      if (uid) watch(uid);
    } catch (error) {
      notices.fail(error);
    } finally {
      isBusy = false;
    }
  }

  const format = (value: string | number | null) => (typeof value === 'number' ? value.toLocaleString(readersLocale) : value);
</script>

<section class="card demo" aria-labelledby="demo-title">
  <h2 id="demo-title">{words.demo.title}</h2>
  <ol>
    {#each steps as { action, label, isPossible } (action)}
      <!-- A disabled button would lose the keyboard's focus. -->
      <li><button type="button" class:primary={action === next} aria-disabled={!isPossible || isBusy} onclick={() => isPossible && !isBusy && act(action)}>{label}</button></li>
    {/each}
  </ol>
  <p class="quiet" role="status">
    {#if hasEdited && !away && !FIELDS.some(differs)}{words.demo.merged} <a href={href('today')}>{words.demo.resolve}</a>{:else}{words.demo.hints[next]}{/if}
  </p>
</section>
{#if away || hasEdited}
  <div class="card copies">
    <table aria-label={words.demo.copies}>
      <thead><tr><td></td>{#each sides as side (side.office)}<th scope="col">{side.name}</th>{/each}</tr></thead>
      <tbody>
        {#each FIELDS as field (field)}
          <tr class:differs={differs(field)}><th scope="row">{words.demo.fields[field]}</th>{#each sides as side (side.office)}<td>{format(side[field])}</td>{/each}</tr>
        {/each}
      </tbody>
    </table>
  </div>
{/if}
