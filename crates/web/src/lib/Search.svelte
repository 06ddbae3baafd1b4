<!-- Finding events and policies, from anywhere. -->
<script lang="ts">
  import { isAmendment, isPolicy, isPolicyMeeting, labelOf, parentOf, roomLabelOn } from '../calendar/effective';
  import type { Labels, Occurrence } from './answers';
  import { explain, get, segment, withQuery } from './api';
  import Dialog from './Dialog.svelte';
  import { excerptOf, hasAllWords } from './matches';
  import Matches from './Matches.svelte';
  import { eventHref, href } from './route.svelte';
  import { login } from './session.svelte';
  import { t } from './texts';
  import { atWall, isKnownZone, readersZone, rezoned } from './time';
  import type { CalendarEvent, Policy } from './types';
  import { uniqueBy } from './unique';

  let { close }: { close: () => void } = $props();
  /** `id` is the recurrence ID of the occurrence to open, and `day` is its day for the reader. */
  type Found = { uid: string; event: CalendarEvent; labels?: Labels; id?: string | undefined; day?: string | undefined; excerpt?: string; isChange?: boolean };
  type Results = { events: Found[]; occurrences?: Occurrence[]; next?: string | undefined };
  const PAUSE_MS = 150;

  let words = $state('');
  let found = $state.raw<Found[] | null>(null);
  /** The words that `found` is for. */
  let answered = $state('');
  let isCut = $state(false);
  let problem = $state<string | null>(null);
  $effect(() => {
    problem = null;
    const asked = words.trim();
    if (asked === '') return void (found = null);
    const stop = new AbortController();
    const timer = setTimeout(() => {
      search(asked, stop.signal)
        .then(({ events, next }) => {
          found = events.map((one) => withExcerpt(one, asked)).sort((a, b) => Number(isDeleted(a)) - Number(isDeleted(b)));
          answered = asked;
          isCut = next !== undefined;
        })
        .catch((error: unknown) => stop.signal.aborted || (problem = explain(error)));
    }, PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  });

  /** What calendars show comes first. Editors also find the policies that only have the words in their working copy. */
  async function search(asked: string, signal: AbortSignal): Promise<Results> {
    const searchIn = (version: string) => get<Results>(withQuery('/v1/search', { words: asked, version, zone: readersZone }), signal);
    const [effective, working] = await Promise.all([searchIn('effective'), login.mayEdit ? searchIn('working') : undefined]);
    const shown = distinct(effective.events.map((one) => meant(labeled(one), asked, effective.occurrences?.find(({ uid }) => uid === one.uid))));

    const listed = new Set(shown.map(({ event }) => policyOf(event)));
    const others = working?.events.filter(({ event }) => isPolicy(event) && !listed.has(policyOf(event))) ?? [];
    const policies = await Promise.all(others.map(({ uid }) => get<Policy>(`/v1/policies/${segment(uid)}`, signal)));
    return { events: [...shown, ...policies.flatMap(unadopted)], next: effective.next ?? working?.next };
  }

  /** A draft or a pending change, labeled so that nobody takes it for the terms in force. */
  function unadopted({ uid, content, terms, stage = 'draft', changed }: Policy): Found[] {
    const isChange = terms?.standing !== 'draft';
    if (isChange && !changed) return [];

    const label = isChange ? t.policies.changed : t.policies.stages[stage];
    return [{ uid, isChange, day: content.start?.slice(0, 10), event: { ...content, title: `[${label}] ${content.title ?? uid}` } }];
  }

  const isDeleted = (it: Found) => it.event.status === 'cancelled';

  const placeOf = ({ locations = {} }: CalendarEvent) => Object.values(locations)[0]?.name;
  const labeled = (view: Found): Found => ({ uid: view.uid, event: { ...view.event, title: roomLabelOn(view, '', false) + labelOf(view) + (view.event.title ?? view.uid) } });
  const policyOf = (event: CalendarEvent) => event['fasti:policy']?.id ?? parentOf(event);

  /** A policy's meetings, deadlines and amendments repeat its title, and open its page. Only one with a name of its own is listed too. */
  function distinct(all: Found[]): Found[] {
    const listed = new Set(all.map(({ event }) => event['fasti:policy']?.id));
    const isNamed = ({ uid, event }: Found) => isPolicyMeeting(uid) && !all.some((other) => isPolicy(other.event) && other.event.title === event.title);
    const kept = all.filter((one) => parentOf(one.event) === undefined || !listed.has(parentOf(one.event)) || isNamed(one));
    return uniqueBy(kept.map((one) => ({ ...one, key: parentOf(one.event) === undefined ? one.uid : `${parentOf(one.event)} ${one.event.title}` })), 'key');
  }

  /** The next occurrence, unless only another one has the words. */
  function meant({ uid, event: { recurrenceOverrides = {}, ...event } }: Found, asked: string, next: Occurrence | undefined): Found {
    const says = (it: CalendarEvent) => hasAllWords(`${it.title} ${it.description}`, asked);
    const each = Object.entries(recurrenceOverrides).map(([id, own]) => ({ uid, id, event: { ...event, recurrenceRules: [], start: id, ...own } }));
    const other = says(event) ? undefined : each.find((it) => says(it.event));
    if (other) return { ...other, day: dayOf(other.event) };
    // A policy that is in force is listed with its first day.
    const start = isPolicy(event) ? event.start : next?.start;
    return { uid, event, id: next?.recurrence_id ?? undefined, day: start?.slice(0, 10) };
  }

  function dayOf({ start = '', timeZone, showWithoutTime }: CalendarEvent): string {
    const hasZone = timeZone && !showWithoutTime && isKnownZone(timeZone);
    return (hasZone ? rezoned(start, timeZone, readersZone) : start).slice(0, 10);
  }

  function detailsOf({ event, day }: Found): string {
    const details = [policyOf(event) && t.report.policy, day && atWall(day, true), event.recurrenceRules?.length && t.meeting.recurring, placeOf(event)];
    return details.filter(Boolean).join(' · ');
  }

  /** A result that was found by its name needs no excerpt, and opens at its top. */
  function withExcerpt(result: Found, asked: string): Found {
    const { title, description = '' } = result.event;
    if (hasAllWords(`${policyOf(result.event) ?? ''} ${title}`, asked)) return result;
    return { ...result, excerpt: excerptOf(description, asked) };
  }

  const to = ({ uid, event, id, day, excerpt, isChange }: Found) => {
    const policy = policyOf(event);
    if (policy !== undefined) {
      if (isChange) return href('policies', policy, 'proposed');
      // An amendment's passage is in the terms of its own day.
      const terms = isAmendment(uid) ? [event.start!.slice(0, 10)] : [];
      return href('policies', policy, ...(excerpt ? [...terms, 'find', answered] : []));
    }
    return day ? href('calendar', 'day', day, uid, ...(id ? [id] : [])) : eventHref(uid, event);
  };

  /** Arrows go from the field through what was found. */
  function walk(event: KeyboardEvent & { currentTarget: HTMLElement }) {
    const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!by) return;
    event.preventDefault();
    const stops = [...event.currentTarget.closest('dialog')!.querySelectorAll<HTMLElement>('input, a')];
    stops[stops.indexOf(event.currentTarget) + by]?.focus();
  }
</script>

<Dialog title={t.search.label} {close}>
  <!-- svelte-ignore a11y_autofocus -->
  <input type="search" class="search" aria-label={t.search.label} placeholder={t.search.placeholder} bind:value={words} autofocus autocomplete="off"
    onkeydown={(event) => { walk(event); if (event.key === 'Enter' && found?.[0]) { event.preventDefault(); location.hash = to(found[0]).slice(1); close(); } }} />
  <p class="quiet" role="status">{found === null ? '' : found.length === 0 ? t.search.none : t.search.found(found.length)}</p>
  {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
  <ul class="results">
    {#each uniqueBy(found ?? [], 'uid') as it (it.uid)}
      <li><a href={to(it)} onclick={close} onkeydown={walk} class={{ cancelled: isDeleted(it) }}><span class="what">{it.event.title ?? it.uid}<span class="hidden">,&nbsp;</span></span> <span class="quiet">{detailsOf(it)}</span>
        {#if it.excerpt}<span class="found"><Matches text={it.excerpt} words={answered} /></span>{/if}</a></li>
    {/each}
  </ul>
  {#if found && isCut}<p class="quiet">{t.calendar.incomplete}</p>{/if}
</Dialog>
