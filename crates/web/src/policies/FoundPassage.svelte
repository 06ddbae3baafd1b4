<!-- The passage in which the list's search found a policy. The list has no texts, so this reads one when it is near the screen. -->
<script lang="ts">
  import { withQuery } from '../lib/api';
  import { excerptOf } from '../lib/matches';
  import Matches from '../lib/Matches.svelte';
  import { whenNear } from '../lib/near';
  import { reading } from '../lib/read.svelte';
  import type { JsonObject } from '../lib/types';
  import { queryOf, type Viewpoint } from './overview.svelte';
  import { pathOf } from './requests';

  let { policy, viewpoint, words, link }: { policy: string; viewpoint: Viewpoint; words: string; link: string } = $props();

  let isNear = $state(false);
  const text = reading(
    () => isNear && withQuery(`${pathOf({ uid: policy })}/terms`, queryOf(viewpoint)),
    ({ payload }: { payload: JsonObject }) => String(payload.description ?? ''),
    ({ uids }) => uids.has(`policy-${policy}`),
  );
  const excerpt = $derived(excerptOf(text.value ?? '', words));
</script>

<div class="found" {@attach whenNear(() => (isNear = true))}>
  {#if excerpt}<a href={link}><Matches text={excerpt} {words} /></a>{/if}
</div>
