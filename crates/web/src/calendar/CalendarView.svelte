<!-- The calendar, and what is open beside it. What is shown, of which days, and what is open stands in the address. -->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { MediaQuery } from 'svelte/reactivity';
  import { inTurn } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import Dialog from '../lib/Dialog.svelte';
  import Icon from '../lib/Icon.svelte';
  import { isShortcut } from '../lib/keys';
  import { notices } from '../lib/notices.svelte';
  import { route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { isDay, localNow } from '../lib/time';
  import { inviteesOf } from './attendees';
  import { drafts, nextHour } from './drafts.svelte';
  import { edits } from './edits.svelte';
  import { hasVersions, isPart, isPolicyMeeting, parentOf } from './effective';
  import { addressOf, idOf, isSaved, type Actions, type SavedEntry } from './entries';
  import EventPanel from './EventPanel.svelte';
  import { filter } from './filter.svelte';
  import { describeTimes, formOf, withSpan } from './form';
  import type { Scope, Span } from './moving';
  import NewEvent from './NewEvent.svelte';
  import Period from './Period.svelte';
  import { VIEWS, daysOf, firstOf, isView, step, titleOf, type View } from './periods';
  import { moveMeeting } from './policyMeetings';
  import QuickAdd from './QuickAdd.svelte';
  import ScopeDialog from './ScopeDialog.svelte';
  import Sidebar from './Sidebar.svelte';
  import { swipe } from './swipe';
  import { whereIs } from './where';
  import { look } from './writes';

  const STORED = 'fasti-view';
  /** So long after a period is shown there is time for all else. */
  const SETTLED_MS = 250;

  const today = () => localNow().slice(0, 10);
  const stored = localStorage.getItem(STORED);
  const usual = isView(stored) ? stored : matchMedia('(max-width: 40rem)').matches ? 'list' : 'week';
  const view = $derived(isView(route.parts[1]) ? route.parts[1] : usual);
  const date = $derived(isDay(route.parts[2]) ? route.parts[2] : today());
  const go = (day: string, ...open: string[]) => route.go('calendar', view, day, ...open);
  const leaf = (by: number) => go(step(view, date, by));
  function choose(to: View) {
    localStorage.setItem(STORED, to);
    route.go('calendar', to, date);
  }
  /** A date at which this day is in sight: the present one, if it is already. */
  const near = (day: string) => (day < daysOf(view, date).from || day >= daysOf(view, date).to ? day : date);

  // ---- What is shown ----

  const keyOf = (day: string) => `${view} ${firstOf(view, day)}`;
  const shown = $derived(keyOf(date));
  let ahead = $state.raw<string[]>([]);
  const drawn = $derived(ahead.includes(shown) ? ahead : [...ahead, shown].sort());
  const periods = $state<Record<string, ReturnType<typeof Period> | null>>({});
  const schedule = $derived(periods[shown]?.schedule);
  const isKnown = $derived(schedule?.isKnown);
  // svelte-ignore state_referenced_locally
  let settled = $state(date);
  $effect(() => {
    const [day, around] = [date, isKnown && [-1, 0, 1].map((by) => keyOf(step(view, date, by)))];
    const timer = setTimeout(() => {
      settled = day;
      if (ahead.includes(shown)) schedule?.again();
      if (around) ahead = around;
    }, SETTLED_MS);
    return () => clearTimeout(timer);
  });

  // ---- What is open ----

  const openId = $derived(route.parts[3] === undefined ? null : idOf({ uid: route.parts[3], recurrence_id: route.parts[4] ?? null }));
  $effect(() => {
    const id = openId;
    const [entry, askedAt] = id === null ? [] : [schedule?.entries.find((it) => it.id === id), schedule?.askedAt];
    if (id !== null && isPart(id)) return void (askedAt && untrack(() => openPart(id, entry)));
    untrack(() => {
      edits.show(id, entry, askedAt ?? 0);
      // An address is older than the event's last move, or never knew its day.
      if (id !== null && !entry && askedAt && askedAt > (edits.open?.savedAt ?? 0)) void seek(id);
    });
  });
  $effect(() => () => edits.show(null));

  /** Room bookings and conflicts link to a policy's meeting by its UID. One that this office does not hold opens its policy. */
  async function openPart(id: string, entry: SavedEntry | undefined) {
    if (entry && isPolicyMeeting(entry.occurrence.uid) && !entry.isCancelled) {
      meeting = entry;
      return route.replace('calendar', view, date);
    }
    try {
      const { event } = await look(route.parts[3]!);
      if (id === openId) route.replace('policies', parentOf(event) ?? '');
    } catch (error) {
      notices.fail(error);
    }
  }

  async function seek(id: string) {
    try {
      const { day, ...found } = await whereIs(route.parts[3]!, route.parts[4] ?? null, date);
      // Whoever is typing stays with what they type in.
      if (id !== openId || edits.open?.isDirty) return;
      // The address was right, so the event is another person's.
      if (idOf(found) === id && near(day) === date) filter.isMine = false;
      route.replace('calendar', view, near(day), ...addressOf(found));
    } catch (error) {
      notices.fail(error);
    }
  }

  // The address follows an event that is moved, or becomes another one of its series.
  $effect(() => {
    const edit = edits.open;
    if (edit?.savedAt) untrack(() => route.replace('calendar', view, near(edit.before.startDay), ...addressOf(edit.occurrence)));
  });

  const isNew = $derived(drafts.open !== null && openId === null);
  /** Where the panel is a sheet over the calendar, the keyboard stays out from under it. */
  const isNarrow = new MediaQuery('screen and (max-width: 60rem)');
  const isPhone = new MediaQuery('screen and (max-width: 40rem)');
  const inert = $derived(isNarrow.current && (isNew || edits.open !== null));
  let stage: HTMLElement;
  async function close() {
    const [id, edit] = [openId, edits.open];
    if (edit?.hasDraft) {
      if (!(await confirm({ title: t.event.discarding, action: t.event.discard, isDanger: true }))) return;
      edit.discard();
    }
    if (id === null) drafts.discard();
    else go(date);
    await tick();
    const entries = [...stage.querySelectorAll<HTMLElement>('.period:not(.ahead) [data-entry]')];
    (entries.find((it) => it.dataset.entry === id) ?? stage).focus({ preventScroll: true });
  }

  /** The deleted event cannot keep the focus. */
  async function removed() {
    go(date);
    await tick();
    stage.focus({ preventScroll: true });
  }

  let asked = $state.raw<{ title: string; canSplit: boolean; note: string | undefined; choose: (scope: Scope | null) => void } | null>(null);
  function begin(span: Span) {
    if (!login.mayBook) return;
    go(date);
    drafts.begin(span);
  }
  const beginNext = () => begin(nextHour(near(today()) === date ? today() : date));
  /** A phone's toolbar has no room for quick add, so it opens in a dialog. */
  let isAdding = $state(false);

  let meeting = $state.raw<SavedEntry | null>(null);
  const loadForms = () => import('../policies/authoring').catch(() => ((meeting = null), notices.fail(t.frame.loadFailed)));

  const actions: Actions = {
    open(entry) {
      const { occurrence } = entry;
      const policy = occurrence && parentOf(occurrence.master);
      if (isSaved(entry) && isPolicyMeeting(entry.occurrence.uid) && !entry.isCancelled) meeting = entry;
      else if (policy) route.go('policies', policy);
      else if (occurrence) go(date, ...addressOf(occurrence));
    },
    showDay: (day) => route.go('calendar', 'day', day),
    showList: (day) => route.go('calendar', 'list', day),
    add(span) {
      // A click beside a card only closes it.
      if (document.querySelector('.panel.reading')) return void close();
      begin(span);
    },
    async move(entry, span) {
      if (!isSaved(entry)) return begin(span);
      if (edits.open?.id === entry.id && edits.open.hasDraft) return void (edits.open.form = withSpan(edits.open.form, span));
      const isOne = entry.occurrence.recurrence_id === null;
      // Undo cannot recall invitations or restore responses. For a series, the choice of occurrences is the confirmation.
      if (isOne && inviteesOf(entry.occurrence.event).length > 0) {
        const text = `${t.needs.moveTo(describeTimes(formOf(span, {})))}. ${t.meeting.notifies}`;
        if (!(await confirm({ title: entry.title, text, action: t.meeting.move }))) return;
      }
      const note = isPolicyMeeting(entry.occurrence.uid) ? t.review.movesForAll : undefined;
      if (!isOne && !isPolicyMeeting(entry.occurrence.uid)) edits.of(entry, schedule?.askedAt ?? 0).readParts();
      const scope = isOne ? 'all' : await new Promise<Scope | null>((choose) => (asked = { title: entry.title, canSplit: !hasVersions(entry.occurrence), note, choose }));
      asked = null;
      if (scope && isPolicyMeeting(entry.occurrence.uid)) await inTurn(() => moveMeeting(entry.occurrence, span, scope)).catch(notices.fail);
      else if (scope) void edits.of(entry, schedule?.askedAt ?? 0).move(span, scope);
    },
  };

  function keys(event: KeyboardEvent) {
    const isCovered = () => event.defaultPrevented || document.querySelector('dialog[open], :popover-open');
    if (event.key === 'Escape' && (openId !== null || isNew) && !isCovered()) {
      event.preventDefault();
      return close();
    }
    if (!isShortcut(event)) return;
    const to = VIEWS.find((it) => it[0] === event.key);
    if (to) choose(to);
    else if (event.key === 't') go(today());
    else if (event.key === 'ArrowLeft') leaf(-1);
    else if (event.key === 'ArrowRight') leaf(1);
    else if (event.key === 'e') panel?.startEditing();
    else if (event.key === 'Delete' && edits.open?.mayChange) panel?.remove();
  }

  let panel = $state<ReturnType<typeof EventPanel>>();
  /** What a double-click began on, if that was in the calendar. Its first click has opened a panel, possibly under the pointer. */
  let firstTarget: Element | null = null;
  function guardDoubleClick(event: MouseEvent) {
    const target = event.target as Element;
    if (event.detail < 2) return void (event.type === 'mousedown' && (firstTarget = stage.contains(target) ? target : null));
    if (!firstTarget) return;
    event.preventDefault();
    if (!stage.contains(target)) event.stopPropagation();
    if (event.type === 'click' && firstTarget.closest('[data-entry]')) panel?.startEditing();
  }
</script>

<svelte:window onkeydown={keys} onmousedowncapture={guardDoubleClick} onclickcapture={guardDoubleClick} />

<div class="calendar">
  <header class="bar" {inert}>
    <button type="button" class="plain opens-side" popovertarget="side" aria-label={t.calendar.calendars}><Icon name="menu" /></button>
    <h1 aria-live="polite">{titleOf(view, date, isPhone.current)}</h1>
    <div class="group pages">
      <button type="button" class="arrow" aria-label={t.calendar.before} onclick={() => leaf(-1)}>‹</button>
      <button type="button" onclick={() => go(today())}>{t.calendar.today}</button>
      <button type="button" class="arrow" aria-label={t.calendar.after} onclick={() => leaf(1)}>›</button>
    </div>
    {#if isPhone.current}
      <select aria-label={t.calendar.view} bind:value={() => view, choose}>{#each VIEWS as name (name)}<option value={name}>{t.calendar[name]}</option>{/each}</select>
      {#if login.mayBook && !inert}<button type="button" class="primary floating" aria-label={t.event.new} onclick={() => (isAdding = true)}><Icon name="plus" /></button>{/if}
    {:else}
      <div class="group" role="group" aria-label={t.menu.views}>
        {#each VIEWS as it (it)}<button type="button" aria-pressed={it === view} onclick={() => choose(it)}>{t.calendar[it]}</button>{/each}
      </div>
      <button type="button" class="plain" aria-label={t.report.print} title={t.report.print} onclick={() => print()}><Icon name="print" /></button>
      {#if login.mayBook}<QuickAdd day={date} show={(day) => go(near(day))} begin={beginNext} />{/if}
    {/if}
  </header>
  <!-- Orca looks for buttons anew only when something around the focus comes or goes. -->
  {#key shown}<hr class="hidden" />{/key}
  <div class="stage" role="group" aria-label={titleOf(view, date)} tabindex="-1" {inert} bind:this={stage} {@attach swipe(leaf)}>
    {#each drawn as key (key)}
      {const [view, first] = $derived(key.split(' ') as [View, string])}
      <Period {view} {first} isShown={key === shown} {actions} bind:this={periods[key]} />
    {/each}
  </div>
  {#if edits.open}
    {#key edits.open}<EventPanel edit={edits.open} {close} {removed} bind:this={panel} />{/key}
  {:else if isNew}
    <NewEvent {close} show={(day) => go(near(day))} />
  {/if}
  <Sidebar {view} date={settled} {go} />
</div>

{#if isAdding && isPhone.current}
  <Dialog title={t.event.new} close={() => (isAdding = false)}>
    <QuickAdd day={date} show={(day) => ((isAdding = false), go(near(day)))} begin={() => ((isAdding = false), beginNext())} isAlone />
  </Dialog>
{/if}
{#if meeting}{#await loadForms() then forms}{#if forms && meeting}<forms.MeetingDialog entry={meeting} close={() => (meeting = null)} />{/if}{/await}{/if}
{#if asked}<ScopeDialog {...asked} />{/if}
