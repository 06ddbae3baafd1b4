<!-- Whether a policy binds, as the node reports it. -->
<script lang="ts">
  import type { PolicyStage, Standing } from '../lib/answers';
  import { standingWord } from './status';

  let { standing, stage }: { standing: Standing; stage?: PolicyStage | undefined } = $props();
</script>

<span class="badge" class:good={standing === 'in_force'} class:warning={standing === 'suspended'} class:bad={standing === 'cancelled'}>{standingWord(standing, stage)}</span>
