<!-- Sees to it that changes reach the node, wherever their writer has gone since; and says which haven't. -->
<script lang="ts">
  import { live } from '../lib/live.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { isTyped } from '../lib/typed.svelte';
  import { drafts } from './drafts.svelte';
  import { edits } from './edits.svelte';
  import { addressOf } from './entries';

  const AGAIN_MS = 2000;
  /** Whether new events have been on their way for a while. */
  let isLate = $state(false);
  let isSending = false;
  /** Somebody else may have logged in since, in another tab. */
  async function send() {
    isSending = true;
    if (await login.look().then(() => login.isConfirmed, () => false)) await Promise.all([edits.send(), drafts.send()]);
    isSending = false;
  }
  $effect(() => {
    let first: unknown;
    const timer = setInterval(() => {
      isLate = first !== undefined && first === drafts.unsent[0];
      first = drafts.unsent[0];
      if (!isSending && (first || edits.unsent.some((it) => it.isWaiting))) void send();
    }, AGAIN_MS);
    return () => clearInterval(timer);
  });

  const stuck = $derived([
    ...edits.unsent.filter((it) => it !== edits.open && (it.hasDraft || (it.problem ?? it.theirs) !== null)).map((it) => ({ form: it.before, open: addressOf(it.occurrence) })),
    ...(isLate || live.state === 'lost' ? drafts.unsent : []).map(({ form }) => ({ form, open: [] })),
  ]);

  /** The tab's store ends with the tab. */
  function warn(event: Event) {
    if (!login.isLeaving && (isTyped() || drafts.open?.title || edits.unsent.length + drafts.unsent.length > 0)) event.preventDefault();
  }
</script>

<svelte:window onbeforeunload={warn} />

{#if stuck.length > 0}
  <p class="banner" role="status">
    {t.frame.unsent}
    {#each stuck as { form, open }, place (place)}<a href={href('calendar', 'day', form.startDay, ...open)}>{form.title}</a>{/each}
  </p>
{/if}
