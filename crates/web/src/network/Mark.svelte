<!-- A state as a small shape, so that it never depends on color alone. A text beside it names the state. -->
<script module lang="ts">
  import type { Tone } from './offices';

  /** Paths around the origin, for a disk with a radius of 8. */
  export const GLYPHS: Record<Tone, string> = {
    plain: 'M-3.8-1.5h7.6l-2.3-2.3M3.8 1.5h-7.6l2.3 2.3',
    good: 'M-3.6 .2l2.5 2.5l4.7-5.2',
    waiting: 'M0-3.8V.3l2.6 1.6',
    bad: 'M0-3.9v4.3M0 3.8v.01',
    unknown: 'M-3 0h6',
  };
</script>

<script lang="ts">
  let { tone }: { tone: Tone } = $props();
</script>

<svg class="mark tone-{tone}" viewBox="-9 -9 18 18" aria-hidden="true"><circle r="8" /><path d={GLYPHS[tone]} /></svg>
