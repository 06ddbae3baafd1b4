<!-- The map of a small network: each office is a card on an ellipse, with this office at the top. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { words } from '../texts/network';
  import Mark from './Mark.svelte';
  import { hasProblem, linksOf, type OfficeView } from './offices';

  interface Props {
    offices: OfficeView[];
    width: number;
    /** The chosen policy's version. The animation of its arrival restarts when this changes. */
    version: string | undefined;
    selected: string | undefined;
  }
  let { offices, width, version, selected = $bindable() }: Props = $props();

  const SYSTEMS_MAX = 2;
  const isNarrow = $derived(width < 560);
  const card = $derived(isNarrow ? Math.min(118, width / 2.7) : Math.min(200, width / 3.4));
  /** Half a card's height, and a margin. */
  const edge = $derived(offices.some(({ systems }) => systems.length > 1) ? 76 : 56);
  const height = $derived(offices.length < 3 ? 4 * edge + 70 : 2 * edge + (offices.length > 5 ? 400 : isNarrow || offices.length === 3 ? 270 : 340));

  const places = $derived.by(() => {
    const angles = offices.map((_, index) => (2 * Math.PI * index) / offices.length);
    const [right, bottom] = [Math.max(0.5, ...angles.map(Math.sin)), Math.max(...angles.map((angle) => 1 - Math.cos(angle)))];
    const reach = Math.min(width / 2 - card / 2 - 6, 290);
    // A narrow map needs its corners, so its ellipse is closer to a rectangle.
    const spread = (part: number) => (isNarrow ? Math.sin((part * Math.PI) / 2) : part);
    const place = (angle: number) => ({ x: width / 2 + reach * spread(Math.sin(angle) / right), y: edge + (height - 2 * edge) * (bottom ? (1 - Math.cos(angle)) / bottom : 0.5) });
    return Object.fromEntries(offices.map(({ id }, index) => [id, place(angles[index]!)]));
  });
  const links = $derived(linksOf(offices).map((link) => ({ ...link, key: link.ends.map(({ id }) => id).join(), from: places[link.ends[0].id]!, to: places[link.ends[1].id]! })));
</script>

<div class={['cards', { narrow: isNarrow }]} style:height="{height}px">
  <svg {width} {height} aria-hidden="true">
    {#each links as { key, kind, ends, from, to } (key)}
      {const d = $derived(`M${from.x} ${from.y}L${to.x} ${to.y}`)}
      <g class={{ dim: selected && !key.includes(selected) }}>
        <path class="wire {kind}" {d} />
        {#if kind === 'own' && ends.every(({ holds }) => holds)}
          {#key version}<path class="wire arrived" pathLength="1" {d} />{/key}
        {:else if kind === 'down'}
          <!-- The middle of a long link can be behind another card. -->
          {const part = $derived(to.y - from.y > height / 2 ? 0.68 : 0.46)}
          <g class="break" transform="translate({from.x + part * (to.x - from.x)} {from.y + part * (to.y - from.y)})"><circle r="10" /><path d="M-3.5-3.5l7 7M3.5-3.5l-7 7" /></g>
        {/if}
      </g>
    {/each}
  </svg>
  {#each offices as office (office.id)}
    {const { x, y } = $derived(places[office.id]!)}
    {const systems = $derived(office.systems.toSorted((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad')))}
    <button
      type="button"
      class={['office', `tone-${office.tone}`, { self: office.isSelf, troubled: hasProblem(office) }]}
      style:left="{x}px"
      style:top="{y}px"
      style:width="{isNarrow && office.isSelf ? card + 42 : card}px"
      aria-pressed={selected === office.id}
      onclick={() => (selected = selected === office.id ? undefined : office.id)}
    >
      {#if office.isSelf}<span class="here">{t.states.self}</span>{/if}
      {#key version}
        <span class="heading"><Mark tone={office.tone} /><span><strong>{office.name}</strong> <span class="state">{office.state}</span></span></span>
        {#each systems.slice(0, SYSTEMS_MAX) as { name, tone, state } (name)}
          <span class="system tone-{tone}" title={state}><Mark {tone} /><span class="name">{name}</span> <span class="state">{state}</span></span>
        {/each}
      {/key}
      {#if systems.length > SYSTEMS_MAX}<span class="system quiet">{words.more(systems.length - SYSTEMS_MAX)}</span>{/if}
    </button>
  {/each}
</div>
