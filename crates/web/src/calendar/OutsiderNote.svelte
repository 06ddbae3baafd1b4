<!-- Says that attendees who are users at no office depend on email. A colleague can have an email address too, so the node is asked. -->
<script lang="ts">
  import type { ColleagueList } from '../lib/answers';
  import { get, withQuery } from '../lib/api';
  import { t } from '../lib/texts';
  import { isInternal, type Invitee } from './attendees';

  let { attendees }: { attendees: Invitee[] } = $props();

  let hasOutsider = $state(false);
  /** The addresses that the node has listed, which need no second request. */
  const colleagues: string[] = [];

  async function includesOutsider(addresses: string[], signal: AbortSignal): Promise<boolean> {
    for (const address of addresses.filter((candidate) => !isInternal(candidate) && !colleagues.includes(candidate))) {
      const { people } = await get<ColleagueList>(withQuery('/v1/people', { words: address }), signal);
      if (!people.some((person) => person.address === address)) return true;
      colleagues.push(address);
    }
    return false;
  }

  $effect(() => {
    const stop = new AbortController();
    // Without an answer, the note errs on the side of caution.
    void includesOutsider(attendees.map(({ address }) => address), stop.signal).catch(() => true).then((found) => {
      if (!stop.signal.aborted) hasOutsider = found;
    });
    return () => stop.abort();
  });
</script>

{#if hasOutsider}<p class="quiet">{t.meeting.external}</p>{/if}
