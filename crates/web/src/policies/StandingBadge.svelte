<!-- Whether a policy binds, as the node reports it. -->
<script lang="ts">
  import type { Standing } from '../lib/answers';
  import { t } from '../lib/texts';

  let { standing }: { standing: Standing } = $props();
</script>

<span class="badge" class:good={standing === 'in_force'} class:warning={standing === 'suspended'} class:bad={standing === 'cancelled'}>{t.timeline.standings[standing]}</span>
