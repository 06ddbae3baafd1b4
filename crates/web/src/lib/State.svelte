<!-- How a system or an office fares, in a word: never by its colour alone. -->
<script lang="ts">
  import { t } from './texts';

  type State = keyof typeof t.states;
  let { state }: { state: State } = $props();
  const GOOD: State[] = ['linked', 'holds'];
  const BAD: State[] = ['failing', 'testFailed', 'gone', 'needsAttention', 'dead', 'retrying', 'behind', 'missing', 'away', 'stalled'];
</script>

<span class={['badge', { good: GOOD.includes(state), bad: BAD.includes(state) }]}>{t.states[state]}</span>
