<!-- A conflict, as every view shows it: the field and its original value, and each choice with its author, result and reason. -->
<script lang="ts">
  import { segment } from '../lib/api';
  import { isRepeated } from '../lib/clicks';
  import { directory } from '../lib/directory.svelte';
  import { whenNear } from '../lib/near';
  import { reading } from '../lib/read.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { eventHref, href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { localAt } from '../lib/time';
  import type { Conflict, Policy } from '../lib/types';
  import { describeRequest } from '../policies/pending';
  import { t } from '../policies/texts';
  import { approveSide } from './approve';
  import { readBackground, type Background } from './background';
  import ChangeRoom from './ChangeRoom.svelte';
  import { choicesOf, labelOf, originalOf, type Choice } from './choices';
  import Excerpts from './Excerpts.svelte';
  import PendingChanges from './PendingChanges.svelte';
  import { resolve } from './resolve';
  import Side from './Side.svelte';
  import { awaitsUser, isOfPolicy, isOfVersions, summaryOf } from './summary';
  import { versionsOf } from './versions';

  interface Props {
    conflict: Conflict;
    /** On a policy's own pages. */
    policy?: Policy;
    /** Called after the user has resolved it. The card disappears, so this must move the focus. */
    resolved: () => unknown;
    /** Runs an approval, for a review that shows its outcome. */
    decide?: ((approve: () => Promise<boolean>) => Promise<boolean>) | undefined;
  }
  let { conflict, policy, resolved, decide = (approve) => approve() }: Props = $props();

  const { card, kind, uid = '' } = $derived(conflict);
  const hasVersions = $derived(isOfVersions(conflict));
  /** Today can list hundreds of pending changes, so a card reads its policy only once it is near the screen. */
  let isNear = $state(false);
  const read = reading(() => hasVersions && !policy && isNear && `/v1/policies/${segment(uid)}`, (answer: Policy) => answer, ({ uids }) => uids.has(uid));
  // A cached policy could have outdated versions.
  const subject = $derived(policy ?? (read.askedAt > 0 ? read.value : undefined));
  const { choices, notes } = $derived.by(() => {
    if (kind === 'dispute' && subject) return versionsOf(conflict, subject, policy !== undefined);
    return { choices: card && !hasVersions ? choicesOf(conflict, card) : [], notes: [] };
  });

  const hasBackground = $derived(isOfPolicy(conflict) && ['field', 'time', 'cancelled'].includes(kind));
  // The path only names this state of the card, so that the background is read again when a side changes.
  const backgroundRead = reading(
    () => hasBackground && (isNear || policy) && `/v1/conflicts/${segment(conflict.id)}#${card?.etag}/${conflict.values.map(({ entry }) => entry).join()}`,
    (answer: Background) => answer,
    ({ uids }) => uids.has(uid),
    undefined,
    async (_, signal) => JSON.stringify(await readBackground(conflict, card!, signal)),
  );
  const background = $derived(backgroundRead.value);
  /** No side is approved before its reason and the original value are shown. */
  const isInformed = $derived(!hasBackground || background !== undefined);
  const original = $derived(card && background?.original && originalOf(conflict, card, background.original.value));

  const review = $derived(href('policies', policy ? route.parts[1]! : uid, 'review'));
  /** The version whose approval the node refused. The approver can then still choose a side, and approve it later. */
  let refusedEtag = $state('');
  const mayApprove = $derived(card?.may_approve === true && card.etag !== refusedEtag);
  const hasDetails = ({ name, result, offer }: Choice) => mayApprove || name !== '' || result.excerpts.length > 0 || offer.makes_author;
  const mayResolve = $derived(mayApprove || choices.some(({ offer }) => offer.may));
  /** For a booking conflict, the booking that lacks its room. */
  const displaced = $derived(kind === 'booking' ? conflict.values.at(-1) : undefined);
  const link = $derived.by(() => {
    if (kind === 'fork') return href('offices');
    if (isOfPolicy(conflict)) return href('policies', uid);

    const id = card?.recurrence_id;
    const start = displaced ? localAt((displaced.value as { start: string }).start) : id;
    return start ? href('calendar', 'day', start.slice(0, 10), uid, ...(id ? [id] : [])) : eventHref(uid, {});
  });
  const isLinked = $derived(conflict.id === route.parts[1]);
  let reason = $state('');
  let isBusy = $state(false);

  async function choose(choice: Choice, click: MouseEvent) {
    if (isBusy || isRepeated(click)) return;
    const done = resolved;
    isBusy = true;
    const given = reason.trim() || undefined;
    const adopted = background?.original?.isAdopted ? background.original.value : undefined;
    const options = { reason: given, adopted, refused: () => (refusedEtag = card?.etag ?? '') };
    const isSettled = mayApprove ? await decide(() => approveSide(conflict, choice.offer, options)) : await resolve(conflict, choice, given);
    if (isSettled) await done();
    isBusy = false;
  }
</script>

{#snippet button(choice: Choice, description?: string)}
  {#if mayApprove}
    <!-- Some choices, such as keeping a cancellation, are described only by their action. -->
    {#if choice.button !== t.needs.keep}<p id="{description}-action">{choice.button}</p>{/if}
    <button type="button" class="primary" disabled={!isInformed} aria-describedby="{description} {description}-action" aria-disabled={isBusy} onclick={(event) => choose(choice, event)}>{t.needs.approveSide}</button>
  {:else if choice.offer.may}
    {#if choice.offer.makes_author}<p class="quiet">{t.needs.makesAuthor}</p>{/if}
    <button type="button" aria-describedby={description} aria-disabled={isBusy} onclick={(event) => choose(choice, event)}>{choice.button}</button>
  {:else if description && choice.result.excerpts.length === 0}
    <p>{choice.button}</p>
  {/if}
{/snippet}

<article class={['need screen', kind === 'approval' ? 'pending-change' : 'conflict', { linked: isLinked }]} aria-label={conflict.title} {@attach whenNear(() => (isNear = true))} {@attach (element) => void (isLinked && element.scrollIntoView({ block: 'center' }))}>
  <div class="subject">
    <p>{policy && hasVersions ? describeRequest(policy, card?.authors) : summaryOf(conflict)} {#if !policy && !hasVersions}<a href={link}>{t.frame.show}</a>{/if}</p>
    {#if hasVersions && route.parts[2] !== 'review'}<a class={['button small', { primary: policy && awaitsUser(conflict) }]} href={review}>{t.needs.read}</a>{/if}
  </div>
  {#if read.problem ?? backgroundRead.problem}<p class="problem">{read.problem ?? backgroundRead.problem}</p>{/if}
  {#if card?.conflicts?.length}<p class="note">{t.needs.includesConflict}</p>{/if}
  {#if kind === 'approval' && subject?.changed}<PendingChanges policy={subject} authors={card?.authors} />{/if}
  {#if card && choices.some(hasDetails)}
    {#if !hasVersions}<p class="label">{labelOf(conflict, card)} {#if card.blocks_approval && !mayApprove}<span class="badge warning">{t.needs.blocks}</span>{/if}</p>{/if}
    {#if original}
      <div class="original">
        <p class="quiet">{background?.original?.isAdopted ? t.wording.adopted : t.wording.original}</p>
        <div><Excerpts excerpts={original} kind="earlier" /></div>
      </div>
    {/if}
    <div class="alternatives">
      {#each choices.filter(hasDetails) as choice, index (index)}
        <Side name={choice.name} day={choice.day} note={choice.note} badge={choice.badge} result={choice.result} reasons={background?.reasons[choice.offer.by?.entry ?? '']}>
          {#snippet children(description)}{@render button(choice, description)}{/snippet}
        </Side>
      {/each}
    </div>
  {/if}
  {#if card?.value_and_object}<p class="quiet">{t.needs.valueAndObject}</p>{/if}
  {#each notes as note, index (index)}<p class="quiet">{note}</p>{/each}
  {#if mayResolve}
    <div class="buttons">
      <!-- A room's owner can only cancel another office's booking. -->
      {#if displaced && directory.officeWith(displaced.office)?.key === login.now?.office}<ChangeRoom {conflict} {link} {isNear} />{/if}
      {#each choices.filter((choice) => !hasDetails(choice)) as choice, index (index)}{@render button(choice)}{/each}
    </div>
    {#if isOfPolicy(conflict)}<details><summary class="quiet">{t.needs.addReason}</summary><ReasonField bind:reason /></details>{/if}
  {/if}
</article>
