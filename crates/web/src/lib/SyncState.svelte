<!-- Whether this office is in sync. It is on every page, and leads to the Network view. -->
<script lang="ts">
  import { directory } from './directory.svelte';
  import Icon from './Icon.svelte';
  import { live } from './live.svelte';
  import { href } from './route.svelte';
  import { t } from './texts';

  let { isCurrent }: { isCurrent: boolean } = $props();

  function describe(): [tone: string, text: string, short?: string] {
    const { value: status, askedAt, problem } = directory.status;
    if (live.state === 'lost') return ['warning', t.states.away];
    // A cached status says nothing about the present.
    if (!status || askedAt === 0 || problem) return ['', t.sync.unknown];
    if (status.not_admitted) return ['warning', t.sync.removed];
    if (status.stalled_peers.length > 0) return ['warning', t.states.stalled];
    if (status.isolated) return ['warning', t.sync.isolated];
    const isLagging = status.members.some((member) => member.connected && member.ahead);
    if (isLagging || status.awaited + status.unverified + status.merging > 0) return ['', t.sync.syncing];
    const others = status.members.filter((member) => !member.self && !member.unused_key);
    const online = others.filter((member) => member.connected).length;
    if (others.length === 0) return ['', t.sync.alone];
    return online === others.length ? ['good', t.sync.synced] : ['warning', t.sync.partly(online, others.length), t.sync.partlyShort(online, others.length)];
  }

  const [tone, text, short] = $derived(describe());
</script>

<a class="sync {tone}" href={href('network')} title={t.menu.network} aria-current={isCurrent ? 'page' : undefined}>
  <Icon name="network" /><span class="full">{text}</span><span class="short">{short ?? text}</span>
</a>
