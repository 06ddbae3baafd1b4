<!-- Counts the items that a day leaves out, and opens them. `area` is its place in a grid. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { atDay } from '../lib/time';
  import type { Omitted } from './lanes';

  let { day, omitted, area, open }: { day: string; omitted: Omitted; area: string; open: (day: string) => void } = $props();
  const label = $derived(t.calendar.more(omitted.count));
</script>

<button type="button" class={['more', { 'of-flags': omitted.hasFlags }]} aria-label="{label}, {atDay(day)}" style:grid-area={area} onclick={() => open(day)}>{label}</button>
