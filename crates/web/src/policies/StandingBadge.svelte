<!-- Whether a policy binds, as the node reports it. -->
<script lang="ts">
  import type { PolicyStage, Standing } from '../lib/answers';
  import { standingWord } from './status';

  let { standing, stage }: { standing: Standing; stage?: PolicyStage | undefined } = $props();
</script>

<span class={['badge', { good: standing === 'in_force', warning: standing === 'suspended', bad: standing === 'cancelled' }]}>{standingWord(standing, stage)}</span>
