<!-- A policy date, which opens its policy. `area` is its cell in a grid of days. -->
<script lang="ts">
  import Icon from '../lib/Icon.svelte';
  import type { Flag } from './flags';

  let { flag, area }: { flag: Flag; area?: string } = $props();
  const { kind, href, prefix = '', text } = $derived(flag);

  const ICONS = { overdue: 'warning', due: 'clock', adopted: 'flag', ending: 'flag', proposed: 'flag', signed: 'check' } as const;
</script>

<a class="flag" data-kind={kind} {href} title={area && prefix + text} aria-label={area && prefix + text} style:grid-area={area}><Icon name={ICONS[kind]} /><span>{area ? text : prefix + text}</span></a>
