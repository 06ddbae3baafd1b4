<!-- The map of a large network: the offices on a circle, with their links as chords. The table has the same content for the keyboard. -->
<script lang="ts">
  import { words } from '../texts/network';
  import { GLYPHS } from './Mark.svelte';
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
  const size = $derived(Math.min(width, offices.length > 50 ? 760 : 660));
  const nameWidth = $derived(Math.min(128, size * 0.27));
  const nameLength = $derived(Math.floor((nameWidth - 30) / 6.5));
  /** Names are left out where they would overlap. */
  const hasNames = $derived((Math.PI * (size - 2 * nameWidth)) / offices.length >= 11);
  const radius = $derived(size / 2 - (hasNames ? nameWidth : 26));
  const spacing = $derived((2 * Math.PI * radius) / offices.length);
  const dot = $derived(Math.min(10, spacing * 0.39));
  const band = $derived(Math.min(32, spacing));

  const degrees = $derived(Object.fromEntries(offices.map(({ id }, index) => [id, (360 * index) / offices.length - 90])));
  const point = ({ id }: OfficeView, scale: number) => [Math.cos, Math.sin].map((part) => scale * radius * part((degrees[id]! * Math.PI) / 180)).join(' ');
  // Thousands of unknown and missing links would hide the known ones, so an office's stub and mark stand for them.
  const links = $derived(linksOf(offices).filter(({ kind }) => kind === 'own' || kind === 'peer').reverse());
  const shorten = (name: string) => ([...name].length > nameLength ? `${[...name].slice(0, nameLength - 1).join('')}…` : name);
</script>

<svg class={['ring', { dense: links.length > 100 }]} width={size} height={size} viewBox="{-size / 2} {-size / 2} {size} {size}" role="img" aria-label={words.map}>
  {#each links as { kind, ends: [a, b] } (a.id + b.id)}
    {const d = $derived(`M${point(a, 1)}C${point(a, 0.45)} ${point(b, 0.45)} ${point(b, 1)}`)}
    {const isSelected = $derived(selected === a.id || selected === b.id)}
    <g class={{ dim: selected && !isSelected, lit: isSelected }}>
      <path class="wire {kind}" {d} />
      {#if kind === 'own' && a.holds && b.holds}{#key version}<path class="wire arrived" pathLength="1" {d} />{/key}{/if}
    </g>
  {/each}
  {#each offices as office (office.id)}
    {const isFlipped = $derived(degrees[office.id]! >= 90)}
    {const systems = $derived(office.systems.toSorted((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad')).slice(0, SYSTEMS_MAX))}
    {const scale = $derived((office.tone === 'bad' || office.isSelf ? Math.max(6, dot * 1.25) : dot) / 8)}
    <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
    <g
      class={['spoke', { self: office.isSelf, troubled: hasProblem(office), selected: selected === office.id }]}
      transform="rotate({degrees[office.id]}) translate({radius})"
      onclick={() => (selected = selected === office.id ? undefined : office.id)}
    >
      <title>{office.name}: {office.state}</title>
      <rect class="target" x={-band / 2} y={-band / 2} width={size / 2 - radius + dot} height={band} rx={band / 2} />
      {#if !office.peers}<path class="wire unknown" d="M{-dot - 3} 0h{-radius / 11}" />{/if}
      {#key version}
        <g class="mark tone-{office.tone}" transform="rotate({-degrees[office.id]!}) scale({scale})"><circle r="8" />{#if scale > 0.6}<path d={GLYPHS[office.tone]} />{/if}</g>
        {#each systems as { name, tone }, index (name)}
          {const side = $derived(tone === 'bad' ? 8 : 5)}
          <rect class="plug tone-{tone}" x={dot + 8 + 7 * index - side / 2} y={-side / 2} width={side} height={side} rx="1" />
        {/each}
      {/key}
      {#if hasNames}
        <text transform="translate({dot + 22}) rotate({isFlipped ? 180 : 0})" text-anchor={isFlipped ? 'end' : 'start'} dy=".35em">{shorten(office.name)}</text>
      {/if}
    </g>
  {/each}
</svg>
