<!-- A policy to read. Beside it, always in view: who signed it, who is asked to, and who has it. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import { Contested, change } from '../calendar/writes';
  import { Problem, ask, get, inTurn, segment, withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import Linked from '../lib/Linked.svelte';
  import { forGood, notices } from '../lib/notices.svelte';
  import { isSame, replacing } from '../lib/patch';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { Edit, JsonObject, Member, Policy, Status } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf, todaysContent, withFields } from './amendments';
  import { appliesTo } from './audience';
  import Differences from './Differences.svelte';
  import Download from './Download.svelte';
  import { completed, formOf } from './form';
  import Periods from './Periods.svelte';
  import PolicyFields from './PolicyFields.svelte';
  import PolicyState from './PolicyState.svelte';
  import { canAmend, firstDayOf, proposeChange, type Draft } from './proposal';
  import RejectDialog from './RejectDialog.svelte';
  import Rejections from './Rejections.svelte';
  import { listOf } from './schedule';
  import SignOff from './SignOff.svelte';
  import { daysOf, detailsOf, differences, newValues, textOf } from './text';
  import { verbOf, withdrawalsOf, type Withdrawal } from './withdrawal';

  let { id }: { id: string } = $props();

  const path = `/v1/policies/${segment(untrack(() => id))}`;
  const policy = reading(() => path, (it: Policy) => it);
  const edits = reading(
    () => policy.value && withQuery(`/v1/events/${segment(policy.value.uid)}/history`, { limit: 100 }),
    (page: { edits: Edit[]; more: boolean }) => page,
  );
  const status = reading(() => withQuery('/v1/status', { policy: id }), (it: Status) => it, () => true, 2000);

  const approved = $derived(policy.value && adoptedOf(policy.value));
  const changes = $derived(policy.value && approved && policy.value.changed ? differences(approved.content, policy.value.content) : []);
  /** Who else is asked: what is signed already waits for nobody. */
  const approvers = $derived((status.value?.members ?? []).filter((it: Member) => it.roles.includes('approver')).map((it) => it.name));
  const officeApproves = $derived(status.value?.members.some((it) => it.self && it.roles.includes('approver')));
  /** A request is over once its change is dropped. */
  const asked = $derived(policy.value?.state === 'approved' && !policy.value.changed ? [] : (policy.value?.proposed ?? []));
  const isCancellation = $derived(policy.value?.content.status === 'cancelled' && approved?.content.status !== 'cancelled');
  let isBusy = $state(false);
  const draft = typed<Draft | null>(path, null);
  if (draft.now) draft.now.form = completed(draft.now.form, draft.now.seen.event);
  const isEditing = $derived(draft.now !== null);

  /** The version that its reader began to read: another one must not slip under their signature. */
  let read = $state<string>();
  $effect(() => {
    if (policy.askedAt > 0) read ??= policy.value?.version;
  });

  /** Only of the version with this tag: what was changed meanwhile is not what was read. */
  const decide = (word: string, etag?: string, body = {}) =>
    ask('POST', `${path}/${word}`, body, etag ? { 'if-match': `"${etag}"` } : {}).catch((error: unknown) => {
      throw error instanceof Problem && error.isStale ? new Error(t.policies.stale) : error;
    });

  async function hold(about: string, act: () => Promise<unknown>, done: string) {
    isBusy = true;
    const isDone = await forGood(about, act, done);
    isBusy = false;
    return isDone;
  }

  function say(word: 'propose' | 'approve', { title, etag }: Policy) {
    const [about, done] = word === 'propose' ? [t.policies.proposing, t.policies.proposed] : [t.policies.signing, t.policies.signed];
    void hold(about(title), () => decide(word, etag), done(title));
  }

  function withdraw(kind: Withdrawal, { title }: Policy) {
    if (kind === 'policy' && !confirm(t.policies.sure(title))) return;
    const act = async () => {
      // The proposal may have been approved meanwhile.
      if (!withdrawalsOf(await get<Policy>(path)).includes(kind)) throw new Error(t.policies.stale);
      await decide(verbOf(kind));
    };
    void hold(t.withdrawal[kind].about(title), act, t.withdrawal[kind].done(title));
  }

  /** The version for which the dialog is open. */
  let rejecting = $state.raw<Policy | null>(null);
  const reason = typed(`${path}/reject`, '');
  async function reject() {
    const [{ title, etag }, body] = [rejecting!, { reason: reason.now }];
    rejecting = null;
    if (await hold(t.rejection.rejecting(title), () => decide('reject', etag, body), t.rejection.rejected(title))) reason.now = '';
  }

  /** Saves what was changed, and asks approvers about it. */
  async function send(current: Policy) {
    const wanted = $state.snapshot(draft.now)!;
    const { seen, form } = wanted;
    const write = async () => {
      await proposeChange(current, wanted).catch((error: unknown) => {
        if (error instanceof Contested && draft.now) Object.assign(draft.now, { theirs: newValues(seen.event, error.now.event), over: error.now });
        throw error instanceof Problem && error.isStale ? new Error(t.policies.stale) : error;
      });
      // The next edit must start from this version.
      await policy.fresh();
      if (isSame(draft.now?.form, form)) draft.now = null;
    };
    await hold(t.policies.proposing(form.title), write, t.policies.proposed(form.title));
  }

  /** Lets it say again what was approved. */
  function dropChange({ uid, etag, content }: Policy) {
    const patch = replacing(content, approved!.content) as JsonObject;
    inTurn(async () => notices.tell(t.policies.dropped, (await change(uid, { etag, event: content }, patch)).undo)).catch(notices.fail);
  }

  function discard() {
    const old = $state.snapshot(draft.now)!;
    draft.now = null;
    if (!isSame(old.form, formOf(old.seen.event))) notices.tell(t.add.thrownAway(old.form.title), async () => ((draft.now = old), true));
  }

  const TERM_NAMES: Record<string, string> = {
    'fasti:policy/offices': t.terms.audience,
    'fasti:policy/meetings': t.terms.meeting,
    'fasti:policy/deadlines': t.terms.deadlines,
    'fasti:policy/implementBy': t.terms.due,
    'fasti:policy/amendments': t.policies.timeline,
  };
  const wrote = ({ fields, decision }: Edit) => {
    if (decision !== undefined) return t.policies.decisions[decision];
    if (fields.includes('@type')) return t.policies.publishedIt;
    const names = [...new Set(fields.map((it) => t.policies.fields[it] ?? TERM_NAMES[it.split('/').slice(0, 2).join('/')]).filter((it) => it !== undefined))];
    return `${t.policies.wrote}${names.length > 0 ? `: ${names.join(', ')}` : ''}`;
  };
</script>

<p><a href={href('policies')}>‹ {t.policies.all}</a></p>
{#if policy.problem}<h1>{id}</h1><p class="problem" role="alert">{policy.problem}</p>{/if}
{#if policy.value}
  {@const now = policy.value}
  {@const content = todaysContent(now)}
  <div class="document">
    <article aria-labelledby="title">
      {#if draft.now}
        <h1 id="title">{t.policies.change}</h1>
        {#if approved}<p class="quiet">{t.policies.staysInForce}</p>{/if}
        <form class="policy-form" onsubmit={(event) => (event.preventDefault(), send(now))} {@attach (form) => form.querySelector('input')?.focus()}>
          <PolicyFields bind:form={draft.now.form} hasTerms={isPolicy(content)} />
          {#if canAmend(now)}
            <label>{t.timeline.appliesFrom} <input type="date" aria-describedby="correction" bind:value={() => firstDayOf(draft.now!, now), (day) => (draft.now!.from = day)} /></label>
            <p id="correction" class="quiet">{t.timeline.orCorrects}</p>
          {/if}
          {#if draft.now.theirs !== undefined}<p class="note warn" role="alert">{t.event.theirs(t.needs.somebody, draft.now.theirs)}</p>{/if}
          <div class="buttons">
            <button class="primary" disabled={isBusy}>{draft.now.theirs === undefined ? t.policies.send : t.event.useMine}</button>
            <button type="button" disabled={isBusy} onclick={discard}>{t.policies.cancel}</button>
          </div>
        </form>
      {:else}
        <p class="quiet">{now.policy}{now.changed ? ` · ${t.policies.asProposed}` : ''}</p>
        <h1 id="title" tabindex="-1" {@attach (it) => it.focus()}>{content.title ?? now.title}</h1>
        <p class="days">{daysOf(content)}</p>
        {#if now.changed}
          <section class="changes" aria-labelledby="changes">
            <h2 id="changes">{t.policies.differences}</h2>
            {#if now.changed_by?.length}
              <p>{(isCancellation ? t.policies.cancellationBy : t.policies.changeBy)(listOf(now.changed_by.map((by) => `${signer(by)}, ${atMoment(by.time)}`)))}</p>
            {/if}
            <Differences {changes} />
            <p class="quiet">{t.policies.staysInForce}</p>
          </section>
        {/if}
        <Rejections policy={now} isCanceled={(now.terms?.standing ?? 'cancelled') === 'cancelled'} />
        <div class="text">
          {#each textOf(content).split(/\n{2,}/).filter((it) => it !== '') as paragraph, place (place)}<p><Linked text={paragraph} /></p>
          {:else}<p class="quiet">{t.policies.noText}</p>{/each}
        </div>
        <dl class="parts">
          {#each detailsOf(content) as { key, name, value, file } (key)}
            <div><dt>{name}</dt><dd>{#if file}<Download {file} text={value} />{:else}<Linked text={value} />{/if}</dd></div>
          {/each}
        </dl>
        {#if now.terms}<Periods periods={now.terms.timeline} content={(approved ?? now).content} day={now.terms.on} />{/if}
      {/if}
    </article>
    <aside>
      <section class="card" aria-labelledby="signatures">
        <h2 id="signatures">{t.policies.signatures}</h2>
        <p><PolicyState policy={now} standing={now.terms?.standing} /></p>
        {#if now.superseded_by}<p>{now.terms?.standing === 'superseded' ? t.policies.replacedBy : t.timeline.successor} <a href={href('policies', now.superseded_by)}>{now.superseded_by}</a></p>{/if}
        <ul class="signed">
          {#each now.approved.flatMap((it) => it.by) as by, index (index)}<li>✓ {t.policies.approvedBy(signer(by), atMoment(by.time))}</li>{/each}
          {#each asked.flatMap((it) => it.by) as by, index (index)}<li>{t.policies.proposedBy(signer(by), atMoment(by.time))}</li>{/each}
        </ul>
        {#if now.may?.includes('approve') && !isEditing && (now.state !== 'approved' || now.changed)}
          {#if read !== undefined && read !== now.version}
            <p class="note warn" role="alert">{t.policies.stale}</p>
            <button type="button" onclick={() => (read = now.version)}>{t.policies.haveRead}</button>
          {:else}
            <p class="quiet">{t.policies.signs}</p>
            <button type="button" class="primary" disabled={isBusy || read === undefined} onclick={() => say('approve', now)}>{t.policies.sign}</button>
          {/if}
        {:else if asked.length > 0 && approvers.length > 0}
          <p>{t.policies.waitsFor(approvers.join(', '))}</p>
          {#if officeApproves && login.now?.role === 'approver'}<p class="quiet">{t.problems['four-eyes']}</p>{/if}
        {/if}
        {#if !isEditing && login.mayEdit}
          <div class="buttons">
            {#if now.may?.includes('propose') && now.proposed.length === 0 && !now.may.includes('approve')}<button type="button" disabled={isBusy} onclick={() => say('propose', now)}>{t.policies.propose}</button>{/if}
            <button type="button" onclick={() => (draft.now = { seen: { etag: now.etag, event: content }, form: formOf(content) })}>{t.policies.change}</button>
            {#if now.may?.includes('reject') && (now.changed || !approved)}
              <button type="button" class="danger" disabled={isBusy || read !== now.version} onclick={() => (rejecting = now)}>{t.rejection.reject}…</button>
            {:else if now.changed && approved}<button type="button" disabled={isBusy} onclick={() => dropChange(now)}>{t.policies.drop}</button>{/if}
            {#each withdrawalsOf(now) as withdrawal (withdrawal)}<button type="button" class="danger" disabled={isBusy} onclick={() => withdraw(withdrawal, now)}>{t.withdrawal[withdrawal].button}</button>{/each}
          </div>
        {/if}
      </section>
      {#if directory.hasLevel2 && !isEditing}<SignOff policy={now} />{/if}
      {#if status.value?.policy}
        {@const adopted = withFields(now.content, { 'fasti:offices': now.terms?.payload['fasti:offices'] ?? null })}
        {@const offices = status.value.policy.offices.filter((it) => appliesTo(adopted, it.office))}
        {@const systems = offices.flatMap((it) => it.systems)}
        {@const lacks = [...offices.filter((it) => !it.holds).map((it) => it.name), ...offices.flatMap((it) => it.systems.filter((system) => system.status !== 'confirmed').map((system) => `${system.name} (${it.name})`))]}
        <section class="card" aria-labelledby="reach">
          <h2 id="reach">{t.policies.reach}</h2>
          <p role="status">{t.policies.heldBy(offices.filter((it) => it.holds).length, offices.length)}{systems.length > 0 ? ` · ${t.policies.confirmedBy(systems.filter((it) => it.status === 'confirmed').length, systems.length)}` : ''}</p>
          {#if lacks.length > 0}<p>{t.policies.notYet(lacks.join(', '))}</p>{/if}
        </section>
      {/if}
      <details class="card">
        <summary>{t.policies.history}</summary>
        <ol class="history">
          {#each [...(edits.value?.edits ?? [])].reverse() as it (it.entry)}
            <li><time class="quiet" datetime={new Date(it.time).toISOString()}>{atMoment(it.time)}</time> <strong>{signer(it)}</strong> {wrote(it)}</li>
          {/each}
        </ol>
        {#if edits.value?.more}<p class="quiet">{t.calendar.incomplete}</p>{/if}
      </details>
    </aside>
  </div>
{/if}
{#if rejecting}<RejectDialog bind:reason={reason.now} isChange={adoptedOf(rejecting) !== undefined || (rejecting.terms?.standing ?? 'draft') !== 'draft'} {reject} close={() => (rejecting = null)} />{/if}
