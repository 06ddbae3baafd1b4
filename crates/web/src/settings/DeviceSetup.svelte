<!-- The steps that connect a phone or a desktop calendar app, and a QR code that opens them on the phone. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { encode } from 'uqr';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import ToCopy from '../lib/ToCopy.svelte';

  /** Says which password to enter. */
  let { children }: { children: Snippet } = $props();

  const DEVICES = { iphone: 'iPhone, iPad', android: 'Android', mac: 'Mac', thunderbird: 'Thunderbird' };
  type Device = keyof typeof DEVICES;
  let device = $state<Device>(/Android/.test(navigator.userAgent) ? 'android' : 'iphone');

  const isLocal = /^(localhost|127\.|\[::1\])/.test(location.hostname);
  /** The code holds no password, so it is safe on a shared screen. */
  const code = encode(`${location.origin}/${href('apps')}`, { border: 4, ecc: 'M' });
  const modules = code.data.flatMap((row, y) => row.flatMap((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : []))).join('');
</script>

{#if isLocal || location.protocol !== 'https:'}<p class="note">{isLocal ? t.apps.onlyHere : t.devices.needsHttps}</p>{/if}
<div class="card device">
  <div>
    <div class="tabs" role="group" aria-label={t.apps.app}>
      {#each Object.keys(DEVICES) as Device[] as name (name)}<button type="button" class="small" aria-pressed={name === device} onclick={() => (device = name)}>{DEVICES[name]}</button>{/each}
    </div>
    <ol aria-live="polite">
      <li>{t.devices[device].open}</li>
      <li>{t.devices[device].add}</li>
      <li>{t.devices.enter}</li>
    </ol>
    <ToCopy name={t.apps.address} text={device === 'iphone' ? location.host : `${location.origin}/dav/`} />
    {#if login.now?.name}<ToCopy name={t.login.name} text={login.now.name} />{/if}
    {@render children()}
  </div>
  <figure>
    <svg role="img" aria-label={t.devices.code} viewBox="0 0 {code.size} {code.size}" shape-rendering="crispEdges"><rect width="100%" height="100%" fill="#fff" /><path d={modules} fill="#000" /></svg>
    <figcaption class="quiet">{t.devices.scan}</figcaption>
  </figure>
</div>
