<!-- An open event: a card to read, or its editor. Save sends only the changed fields, and the others follow other users' edits. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { EditResult } from '../lib/answers';
  import { inTurn, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atDay, atMoment } from '../lib/time';
  import type { Edit as Written, Policy } from '../lib/types';
  import { statusWords } from '../policies/status';
  import { signer } from '../views/said';
  import { attendeesOf } from './attendees';
  import { beside } from './beside';
  import { takeEditorRequest } from './editorRequest';
  import type { Edit } from './edits.svelte';
  import { hasVersions, isApproved } from './effective';
  import { told } from './entries';
  import EventDetails from './EventDetails.svelte';
  import Fields from './Fields.svelte';
  import { entryOf } from './form';
  import type { Scope } from './moving';
  import { restore, undoOf, unskip } from './scoped';
  import ScopeDialog from './ScopeDialog.svelte';

  let props: { edit: Edit; close: () => void; removed: () => void } = $props();
  // A save can finish after the panel has closed.
  const { edit, close, removed } = untrack(() => ({ ...props }));

  const { uid, recurrence_id, event, master, approval } = $derived(edit.occurrence);
  const history = reading(() => `/v1/events/${segment(uid)}/history?limit=1`, (it: { edits: Written[] }) => it.edits.at(-1));
  /** The last edit can be another user's concurrent one. */
  const deletion = reading(() => edit.isDeleted && `/v1/events/${segment(uid)}/history?limit=20`, ({ edits }: { edits: Written[] }) => edits.filter(({ fields }) => fields.includes('status')).at(-1));
  const status = reading(() => hasVersions(edit.occurrence) && `/v1/policies/${segment(uid)}`, (policy: Policy) => statusWords(policy, policy.terms?.standing).join(', '));
  const entry = $derived(entryOf(edit.before, edit.id));
  const waiting = $derived(edit.bookings.find((it) => it.waits_for && it.state === 'tentative'));
  /** An approver's decision canceled or ended it, which no edit reverses. */
  const isRevoked = $derived(approval !== undefined && ['rejected', 'withdrawn', 'superseded'].includes(approval.state));
  const skipped = $derived(Object.entries(master.recurrenceOverrides ?? {}).filter(([, it]) => it.excluded).map(([id]) => id).sort());

  const bringBack = (act: () => Promise<EditResult>) =>
    inTurn(async () => {
      const result = await act();
      notices.tell((result.pending ? t.event.pending : t.event.isBack)(edit.before.title), undoOf(result));
    }).catch(notices.fail);

  /** A change that could not be saved reopens in the editor. */
  let wantsEditor = $state(takeEditorRequest(edit.occurrence.uid) || edit.hasDraft);
  const isEditing = $derived(wantsEditor && edit.mayChange);
  export const startEditing = () => (wantsEditor = true);
  /** The editor closes at once, and comes back if the change is refused. */
  async function finish(saving: Promise<void>) {
    wantsEditor = edit.hasDraft;
    await saving;
    wantsEditor ||= edit.hasDraft;
  }

  let isDeleting = $state(false);
  /** Asks at most once. On a series' card, the choice of occurrences is the confirmation. The editor has its own choice. */
  export function remove() {
    if (recurrence_id === null || isEditing) void confirmAndRemove();
    else isDeleting = true;
  }
  async function confirmAndRemove() {
    const text = edit.deletionWarning;
    if (!text || (await confirm({ title: edit.before.title, text, action: t.event.delete, isDanger: true }))) await edit.remove(removed);
  }
  function removeScope(scope: Scope | null) {
    isDeleting = false;
    if (!scope) return;
    edit.scope = scope;
    void edit.remove(removed);
  }

  let panel: HTMLElement;
  $effect(() => {
    void isEditing;
    panel.focus({ preventScroll: true });
  });
</script>

<aside class={['panel', { reading: !isEditing }]} {@attach beside(`[data-entry="${CSS.escape(untrack(() => edit.id))}"]`, !isEditing)} aria-label="{t.event.event}: {entry ? told(entry) : edit.before.title}" tabindex="-1" bind:this={panel}>
  <header>
    <h2>{isEditing ? t.event.editing : (edit.submitted ?? edit.before).title}</h2>
    {#if edit.mayChange && !isEditing}<button type="button" class="plain action" onclick={startEditing}>{t.event.edit}</button>{/if}
    {#if edit.mayChange}<button type="button" class="plain danger" onclick={remove}>{t.event.delete}</button>{/if}
    <button type="button" class="plain" aria-label={t.frame.close} onclick={close}>✕</button>
  </header>
  {#if hasVersions(edit.occurrence)}
    <p class="note">
      {approval?.changed ? t.event.hasPendingChange : isApproved(edit.occurrence) ? t.event.isApproved : status.value && t.event.approvalState(status.value)}
      <a href={href('policies', event['fasti:policy']?.id ?? uid)}>{t.event.openPolicy}</a>
    </p>
  {/if}
  {#if edit.isDeleted}
    <p class="note">
      {deletion.value && !isRevoked ? t.event.deletedBy(signer(deletion.value), atMoment(deletion.value.time)) : t.event.isDeleted}
      {#if login.mayBook && !edit.occurrence.isLocked && !isRevoked}<button type="button" class="small" onclick={() => bringBack(() => restore(edit.shown))}>{t.event.restore}</button>{/if}
    </p>
  {/if}
  {#if waiting}<p class="note">{t.event.bookingWaits(waiting.resource_name, waiting.waits_for!.name)}</p>{/if}
  {#if edit.theirs !== null}
    <div class="note warn stays" role="alert">
      <p>{t.event.theirs(history.value ? signer(history.value) : t.needs.somebody, edit.theirs)}</p>
      <button type="button" class="small" onclick={() => finish(edit.keepTheirs())}>{t.event.keepTheirs}</button>
      <button type="button" class="small" onclick={() => finish(edit.keepOwn())}>{t.event.useMine}</button>
    </div>
  {:else if edit.problem}
    <p class="problem stays" role="alert">{edit.problem}</p>
  {/if}
  {#if isEditing}
    <form novalidate onsubmit={(event) => (event.preventDefault(), finish(edit.save()))}>
      {#if recurrence_id !== null}
        <fieldset class="scope" disabled={edit.submitted !== null}>
          <legend>{t.event.change}</legend>
          <label><input type="radio" name="scope" bind:group={edit.scope} value="one" /> {t.event.one}</label>
          {#if !hasVersions(edit.occurrence)}<label><input type="radio" name="scope" bind:group={edit.scope} value="following" /> {t.event.following}</label>{/if}
          <label><input type="radio" name="scope" bind:group={edit.scope} value="all" /> {t.event.series}</label>
        </fieldset>
      {/if}
      <Fields bind:form={edit.form} {uid} {master} organizer={attendeesOf(master).find(({ isOrganizer }) => isOrganizer)} isOne={recurrence_id !== null && edit.scope === 'one'} />
      {#if skipped.length > 0}
        <details class="skipped">
          <summary>{t.event.skipped} ({skipped.length})</summary>
          {#each skipped as id (id)}
            <p>{atDay(id)} {#if edit.mayChange}<button type="button" class="small" onclick={() => bringBack(() => unskip(edit.shown, id))}>{t.event.restore}</button>{/if}</p>
          {/each}
        </details>
      {/if}
      {#if history.value}<p class="quiet">{t.event.by(signer(history.value), atMoment(history.value.time))}.</p>{/if}
      <footer class="buttons">
        <button type="submit" class="primary">{t.event.add}</button>
        <button type="button" onclick={() => (edit.discard(), (wantsEditor = false))}>{t.event.leave}</button>
      </footer>
    </form>
  {:else}
    <EventDetails {edit} />
  {/if}
</aside>
{#if isDeleting}
  <ScopeDialog heading={t.event.deleteWhich} title={edit.before.title} note={edit.deletionWarning} canSplit={!hasVersions(edit.occurrence)} choose={removeScope} />
{/if}
