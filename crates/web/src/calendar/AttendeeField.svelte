<!-- Invites people from any office by name, and other people by email address. -->
<script lang="ts">
  import type { ColleagueList } from '../lib/answers';
  import { explain, get, withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import { uniqueBy } from '../lib/unique';
  import { parseAddresses } from './addresses';
  import { nameOf, originOf, type Invitee } from './attendees';

  interface Props {
    attendees: Invitee[];
    /** What is typed, and is no attendee yet. */
    words: string;
    update: (attendees: Invitee[]) => void;
  }
  let { attendees, words = $bindable(), update }: Props = $props();

  const PAUSE_MS = 150;
  const SUGGESTIONS_MAX = 6;

  let suggestions = $state.raw<Invitee[] | null>(null);
  let problem = $state<string | null>(null);
  let input: HTMLInputElement;

  const isNew = ({ address }: Invitee) => !directory.isMe(address) && !attendees.some((other) => other.address === address);

  async function search(text: string, signal?: AbortSignal): Promise<Invitee[]> {
    const { people } = await get<ColleagueList>(withQuery('/v1/people', { words: text }), signal);
    const found = people.map(({ address, name }) => ({ address, name: name ?? nameOf(address) }));
    // A complete address means that person, even if it is part of a colleague's.
    const typed = parseAddresses(text);
    return (typed.length > 0 ? typed.map((guest) => found.find(({ address }) => address === guest.address) ?? guest) : found).filter(isNew).slice(0, SUGGESTIONS_MAX);
  }

  $effect(() => {
    const text = words.trim();
    problem = null;
    if (text === '') return void (suggestions = null);
    const stop = new AbortController();
    const timer = setTimeout(() => search(text, stop.signal).then((found) => (suggestions = found), (error: unknown) => stop.signal.aborted || (problem = explain(error))), PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  });

  function add(invitees: Invitee[]) {
    update([...attendees, ...uniqueBy(invitees, 'address').filter(isNew)]);
    words = '';
  }

  async function addFirst() {
    const text = words.trim();
    try {
      const typed = parseAddresses(text);
      const chosen = typed.length > 0 ? typed : (await search(text)).slice(0, 1);
      if (chosen.length > 0 && text === words.trim()) add(chosen);
    } catch (error) {
      problem = explain(error);
    }
  }

  function keys(event: KeyboardEvent & { currentTarget: HTMLElement }) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const isEnter = event.key === 'Enter' && event.currentTarget === input;
    if (words.trim() === '' || !(step || isEnter || event.key === 'Escape')) return;
    event.preventDefault();
    const stops = [...input.parentElement!.querySelectorAll<HTMLElement>('input, .suggestions button')];
    if (step) return stops[stops.indexOf(event.currentTarget) + step]?.focus();
    if (isEnter) return void addFirst();
    words = '';
    input.focus();
  }

  function paste(event: ClipboardEvent) {
    const list = parseAddresses(event.clipboardData?.getData('text') ?? '');
    if (list.length < 2 || words.trim() !== '') return;
    event.preventDefault();
    add(list);
  }

  /** An address that was typed but not entered is still meant. */
  function leave({ relatedTarget }: FocusEvent) {
    const typed = parseAddresses(words.trim());
    if (typed.length > 0 && !input.parentElement?.contains(relatedTarget as Node | null)) add(typed);
  }
</script>

{#snippet person({ name, address }: Invitee)}
  {name} {#if originOf(address) !== name}<span class="quiet">{originOf(address)}</span>{/if}
{/snippet}

<div class="invitees">
  <input aria-label={t.meeting.invite} placeholder={t.meeting.invite} autocomplete="off" bind:value={words} bind:this={input} onkeydown={keys} onblur={leave} onpaste={paste} />
  <p class={['quiet', { hidden: suggestions?.length !== 0 }]} aria-live="polite">{suggestions === null ? '' : suggestions.length > 0 ? t.search.found(suggestions.length) : t.meeting.noMatch}</p>
  {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
  {#if suggestions?.length}
    <ul class="suggestions">
      {#each uniqueBy(suggestions, 'address') as suggestion (suggestion.address)}
        <li><button type="button" class="row" onkeydown={keys} onclick={() => (add([suggestion]), input.focus())}>{@render person(suggestion)}</button></li>
      {/each}
    </ul>
  {/if}
  {#if attendees.length > 0}
    <ul class="chosen" aria-label={t.meeting.attendees}>
      {#each attendees as attendee (attendee)}
        <li>
          <span>{@render person(attendee)}</span>
          <button type="button" class="plain" aria-label="{t.systems.remove}: {attendee.name}" onclick={() => (update(attendees.filter(({ address }) => address !== attendee.address)), input.focus())}>✕</button>
        </li>
      {/each}
    </ul>
  {/if}
</div>
