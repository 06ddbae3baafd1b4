<!-- Beside a policy's dates, names the time zone in which a policy's days begin, unless it is the reader's. -->
<script lang="ts">
  import type { PolicySettings } from '../lib/answers';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import { readersZone } from '../lib/time';
  import { zoneName } from './schedule';

  const zone = reading(() => '/v1/policy-settings', (settings: PolicySettings) => zoneName(settings.time_zone));
</script>

{#if zone.value && zone.value !== zoneName(readersZone)}<span class="day-zone quiet">{t.policies.dayZone(zone.value)}</span>{/if}
