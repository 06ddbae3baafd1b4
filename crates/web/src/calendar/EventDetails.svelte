<!-- An event to read: when and where it is, who attends, and the user's own response and reminder. -->
<script lang="ts">
  import { inTurn } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import Icon, { type IconName } from '../lib/Icon.svelte';
  import Linked from '../lib/Linked.svelte';
  import { notices } from '../lib/notices.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atDay, atHour, readersZone, rezoned } from '../lib/time';
  import type { JsonObject } from '../lib/types';
  import { ruleOf } from '../policies/rrule';
  import { describeRule, zoneName } from '../policies/schedule';
  import { RESPONSES, attendeesOf, originOf, ownResponse, type Response } from './attendees';
  import { readable } from './description';
  import type { Edit } from './edits.svelte';
  import { collisionsOf, whereOf } from './entries';
  import { attachmentsOf, reminderPatch } from './extras';
  import { describeTimes, spanOf } from './form';
  import ReminderSelect from './ReminderSelect.svelte';
  import { respond } from './rsvp';
  import ScopeDialog from './ScopeDialog.svelte';
  import { lastDayOf } from './recurrence';
  import { requestFor, sendEdit, undoOf } from './scoped';
  import { look } from './writes';

  let { edit }: { edit: Edit } = $props();
  const id = $props.id();

  const form = $derived(edit.submitted ?? edit.before);
  const { event, master, recurrence_id } = $derived(edit.occurrence);
  const attendees = $derived(attendeesOf(event));
  const response = $derived(ownResponse(event));
  const withLastDay = (rule: JsonObject) => (typeof rule.until === 'string' ? { ...rule, until: lastDayOf(rule.until, master.start ?? '') } : rule);
  const rules = $derived((master.recurrenceRules ?? []).map((rule) => describeRule(ruleOf(withLastDay(rule)), master.start?.slice(0, 10) ?? '', '')).join('; '));
  const tally = $derived(
    ([...RESPONSES, 'needs-action'] as const)
      .map((kind) => ({ kind, count: attendees.filter((attendee) => attendee.response === kind).length }))
      .filter(({ count }) => count > 0)
      .map(({ kind, count }) => `${t.meeting.responses[kind]}:\u00a0${count}`),
  );
  const zones = $derived.by(() => {
    const [here, there] = [zoneName(readersZone), zoneName(form.zone)];
    const { start } = spanOf(form);
    const local = rezoned(start, readersZone, form.zone);
    return here === there && local === start ? here : `${here} (${local.slice(0, 10) === form.startDay ? '' : `${atDay(local)}, `}${atHour(local)} ${there})`;
  });

  /** The response for which the user is choosing between one occurrence and the series. */
  let pending = $state<Response | null>(null);
  function answer(choice: Response) {
    if (recurrence_id === null || ownResponse(master) === undefined) void respond(edit.occurrence, choice);
    else pending = choice;
  }

  function setReminder(minutes: number | null) {
    const { occurrence } = edit;
    inTurn(async () => {
      // The reminder is the user's own, so no colleague's change stands in its way.
      const { etag, event: current } = await look(occurrence.uid);
      const result = await sendEdit(requestFor({ ...occurrence, etag }, null, { patch: reminderPatch(current, minutes) }));
      notices.tell(t.meeting.reminderSaved, undoOf(result));
    }).catch(notices.fail);
  }
</script>

{#snippet line(icon: IconName, text: string)}
  {#if text}<div><Icon name={icon} /><p><Linked {text} /></p></div>{/if}
{/snippet}

<div class="details">
  <div>
    <Icon name="clock" />
    <p>{describeTimes(form)}{form.isTentative ? ` (${t.event.tentative})` : ''} {#if !form.isWholeDays}<span class="quiet">{zones}</span>{/if}</p>
  </div>
  {@render line('warning', edit.occurrence.unknown_zone ? t.event.unknownZone(event.timeZone ?? '') : '')}
  {#each collisionsOf(edit) as text (text)}{@render line('warning', text)}{/each}
  {@render line('repeat', rules)}
  {#if form.link}
    <div><Icon name="video" /><p><a class="button primary" href={form.link} target="_blank" rel="external noopener noreferrer">{t.meeting.join}</a> <span class="quiet">{form.link}</span></p></div>
  {/if}
  {@render line('door', whereOf(edit))}
  {@render line('pin', form.place)}
  {#if attendees.length > 0}
    <div>
      <Icon name="people" />
      <section aria-label={t.meeting.attendees}>
        <p>{t.meeting.count(attendees.length)} <span class="quiet">{tally.join(' · ')}</span></p>
        <ul class="attendees">
          {#each attendees as attendee (attendee.id)}
            {const origin = $derived(originOf(attendee.address))}
            <li data-response={attendee.response}>
              <span>{attendee.name} <span class="quiet">{[origin !== attendee.name && origin, attendee.isOptional && t.meeting.optional].filter(Boolean).join(' · ')}</span></span>
              <span class="response">{attendee.isOrganizer ? t.meeting.organizer : t.meeting.responses[attendee.response]}</span>
            </li>
          {/each}
        </ul>
      </section>
    </div>
  {/if}
  {@render line('text', readable(form.notes))}
  {#each attachmentsOf(event) as { id, href, title } (id)}
    <div><Icon name="policy" /><p><a {href} target="_blank" rel="external noopener noreferrer">{title}</a></p></div>
  {/each}
  {#if login.mayBook && !edit.isDeleted}
    <div class="centered"><Icon name="bell" /><p><label for={id}>{t.meeting.reminder}</label> <ReminderSelect {id} minutes={form.reminder} choose={setReminder} /></p></div>
  {/if}
  {@render line('lock', form.privacy === 'public' ? '' : form.privacy === 'private' ? t.event.busy : t.event.secret)}
  {@render line('calendar', [directory.calendarLabel(form.calendar || 'default'), directory.officeName(edit.occurrence.office)].filter(Boolean).join(' · '))}
</div>
{#if response && !edit.isDeleted}
  <footer class="rsvp" role="group" aria-labelledby="{id}-going">
    <span id="{id}-going">{t.meeting.going}</span>
    {#each RESPONSES as choice (choice)}
      <button type="button" class={{ primary: choice === response }} aria-pressed={choice === response} onclick={() => answer(choice)}>{t.meeting.answers[choice]}</button>
    {/each}
  </footer>
{/if}
{#if pending}
  <ScopeDialog heading={t.meeting.respondTo} title={form.title} canSplit={false} choose={(scope) => { if (scope && pending) void respond(edit.occurrence, pending, scope === 'one'); pending = null; }} />
{/if}
