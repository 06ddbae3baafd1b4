<!-- Loads a policy, and shows the page that the address names: its text, its review, a version or the history. A form stays on the page where it was opened. -->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { takeEditorRequest } from '../calendar/editorRequest';
  import { segment, withQuery } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { isDay } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { Policy, Report } from '../lib/types';
  import { isUnadopted } from './amendments';
  import Document from './Document.svelte';
  import { completed, formOf } from './form';
  import { forms } from './forms.svelte';
  import History from './History.svelte';
  import { proposalsOf, type Seen } from './pending';
  import { numberedOf } from './progress';
  import type { Draft } from './proposal';
  import ReviewPage from './ReviewPage.svelte';
  import { t } from './texts';
  import Version from './Version.svelte';

  /** `back` is the address of the list. */
  let { id: addressed, back }: { id: string; back: string } = $props();

  // A save can finish after the user has left, when the address names another policy.
  const id = untrack(() => addressed);
  const path = `/v1/policies/${segment(id)}`;
  const read = reading(() => path, (policy: Policy) => policy);
  const report = reading(() => read.value && withQuery('/v1/report', { policy: read.value.uid }), (answer: Report) => answer.policies[0]);
  const draft = typed<Draft | null>(path, null);
  if (draft.now) draft.now.form = completed(draft.now.form, draft.now.seen.event);

  const page = $derived(route.parts[2] ?? '');
  const number = $derived(/^v\d+$/.test(page) ? Number(page.slice(1)) : undefined);
  const versions = $derived(read.value && !isUnadopted(read.value) ? numberedOf(report.value) : []);
  const isSubpage = $derived(number !== undefined || ['history', 'proposed', 'review'].includes(page));

  const isEdited = ({ form, seen, reason }: Draft) => Boolean(reason) || !isSame(form, formOf(seen.event));
  const hasUnsavedEdits = $derived(draft.now !== null && isEdited($state.snapshot(draft.now) as Draft));
  /** The page that shows the form. One from an earlier visit opens again, but not in place of a review. */
  let formPage = $state(untrack(() => (hasUnsavedEdits && !isSubpage ? page : undefined)));

  function edit(started: Draft) {
    if (draft.now) cancel();
    [draft.now, formPage] = [started, page];
  }

  /** A conflict's "Change room…" opens the form on the terms of the day that clashes. Unsaved edits stay in it. */
  let isRoomRequested = $state(takeEditorRequest(id));
  $effect(() => {
    if (isRoomRequested && read.askedAt > 0 && forms.loaded) void untrack(editRoom);
  });

  async function editRoom() {
    isRoomRequested = false;
    if (!hasUnsavedEdits) edit(forms.loaded!.draftOf(read.value!, isDay(page) ? page : undefined));
    await tick();
    document.querySelector<HTMLElement>('.change-form [name=room]')?.focus();
  }

  /** An approver who continues a correction from the review has seen the request as it is now. */
  function continueEditing(policy: Policy) {
    const hasReviewed = page === 'review' && proposalsOf(policy.pending_changes).length < 2;
    if (draft.now?.sendsBack && hasReviewed) draft.now.sendsBack = policy.revision ?? policy.etag;
    formPage = page;
  }

  /** A review continues after a look at the history or a version. */
  let lastSeen: Seen | undefined;
  $effect(() => {
    if (!isSubpage) lastSeen = undefined;
  });
  const resume = (seen: Seen) => (lastSeen ??= seen);

  /** A review starts from a new read. An older one may lack the request, which would end the review at once. */
  let isReviewReady = $state(false);
  $effect(() => {
    isReviewReady = false;
    if (page === 'review') void untrack(() => read.fresh()).then(() => (isReviewReady = page === 'review'));
  });

  /** Opens the version that the user's own write left, so that it is no update to them and the next edit starts from it. */
  async function saved(isRequest: boolean) {
    await read.fresh();
    [draft.now, lastSeen] = [null, undefined];
    if (route.view === 'policies' && route.parts[1] === id) route.go('policies', id, ...(isRequest ? ['review'] : []));
  }

  function cancel() {
    const old = $state.snapshot(draft.now)!;
    draft.now = null;
    const reopen = async () => {
      draft.now = old;
      continueEditing(read.value!);
      return true;
    };
    if (!isSame(old.form, formOf(old.seen.event))) notices.tell(t.authoring.canceled, reopen);
  }
</script>

{#snippet unsavedEdits(policy: Policy)}
  {#if hasUnsavedEdits}
    <p class="callout screen"><span>{t.policyForm.unsaved}</span> <button type="button" class="small" onclick={() => continueEditing(policy)}>{t.policyForm.resume}</button></p>
  {/if}
{/snippet}

<nav class="crumbs screen" aria-label={t.reading.location}>
  <a href={back}>{t.policies.all}</a>
  {#if isSubpage}<a href={href('policies', id)}>{read.value?.policy ?? id}</a>{:else}<span>{read.value?.policy ?? id}</span>{/if}
</nav>
{#if read.problem}<h1>{id}</h1><p class="problem" role="alert">{read.problem}</p>{/if}
{#if read.value}
  {const policy = $derived(read.value)}
  {#if page === 'history'}
    <History {policy} {versions} />
  {:else if number !== undefined || page === 'proposed'}
    {#key number}<Version {policy} {versions} {number} />{/key}
  {:else if draft.now && formPage === page}
    {#if forms.loaded}<forms.loaded.Editor {policy} bind:draft={draft.now} {saved} {cancel} />{/if}
  {:else if page === 'review'}
    {@render unsavedEdits(policy)}
    {#if isReviewReady && read.askedAt > 0}<ReviewPage {policy} {versions} {edit} {saved} {resume} refresh={() => read.fresh()} />{/if}
  {:else}
    {@render unsavedEdits(policy)}
    <Document {policy} {report} {versions} {edit} {saved} isFresh={read.askedAt > 0} />
  {/if}
{/if}
