<!-- Writes a new policy, and saves it as a draft, submits it or publishes it. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { PolicySettings } from '../lib/answers';
  import { explain } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { route } from '../lib/route.svelte';
  import { Declined } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { atWall } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { Policy } from '../lib/types';
  import { adoptedOf, amendmentsOf, contentOn } from './amendments';
  import { completed, formOf, payloadOf, type Form } from './form';
  import PolicyFields from './PolicyFields.svelte';
  import { createPolicy, isStale } from './requests';

  let { close, predecessor }: { close: () => void; predecessor?: Policy } = $props();

  /** A successor starts from its predecessor's last terms, without their dates. */
  function initial(): Form {
    if (!predecessor) return formOf({});
    const last = formOf(contentOn((adoptedOf(predecessor) ?? predecessor).content, '9999-12-31'));
    return { ...last, first: '', last: '', due: '', deadlines: [], replaces: predecessor.policy };
  }
  const empty: { number: string; form: Form; reason?: string | undefined } = { number: '', form: initial() };
  const draft = typed(untrack(() => (predecessor ? `policy/${(adoptedOf(predecessor) ?? predecessor).version}` : 'policy')), empty);
  draft.now.form = completed(draft.now.form);
  /** The copied amendments that would apply earlier than they do in the predecessor. */
  const early = $derived(amendmentsOf(predecessor ? (adoptedOf(predecessor) ?? predecessor).content : {}).filter(([day]) => day > (draft.now.form.first || (predecessor?.terms?.on ?? ''))));
  const settings = reading(() => '/v1/policy-settings', (answer: PolicySettings) => answer);
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  async function create(number: string, form: Form, action: string) {
    if (action === 'publish' && !(await confirm({ title: form.title, text: t.authoring.publishes, action: t.authoring.publishNow }))) return;
    await createPolicy(number, {
      terms: { ...payloadOf(number, form), 'fasti:review': action === 'draft' ? 'draft' : undefined },
      ...(Object.keys(form.documents).length > 0 && { patch: { links: form.documents } }),
      then: action === 'submit' ? 'propose' : undefined,
      reason: draft.now.reason,
    });
    notices.tell(action === 'publish' ? t.policies.published(number) : (action === 'submit' ? t.policies.proposed : t.authoring.saved)(form.title));
    draft.now = structuredClone(empty);
    close();
    route.go('policies', number);
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (isBusy) return;
    const number = draft.now.number.trim();
    [isBusy, problem] = [true, null];
    await create(number, $state.snapshot(draft.now.form), (event.submitter as HTMLButtonElement).value).catch((error: unknown) => {
      if (!(error instanceof Declined)) problem = isStale(error) ? t.policies.numberTaken(number) : explain(error);
    });
    isBusy = false;
  }
</script>

<Dialog title={t.policies.publish} isWide {close}>
  <form class="policy-form" aria-busy={isBusy} onsubmit={submit}>
    {#if draft.now.form.replaces}<p class="note">{t.authoring.replacing(draft.now.form.replaces)}</p>{/if}
    {#if early.length > 0}<p class="note warn" role="status">{t.authoring.copiesLater(early.map(([day]) => atWall(day, true)).join('; '))}</p>{/if}
    <label for="number">{t.policies.number}</label>
    <!-- svelte-ignore a11y_autofocus -->
    <input id="number" bind:value={draft.now.number} required pattern=".*\S.*" autofocus autocomplete="off" placeholder="YSP-{new Date().getFullYear() + 1}" />
    <PolicyFields bind:form={draft.now.form} />
    <ReasonField bind:reason={draft.now.reason} />
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    <div class="buttons">
      <button value="draft">{t.authoring.saveDraft}</button>
      <button value="submit" class="primary">{t.policies.send}</button>
      {#if settings.value?.require_approval === false && !draft.now.form.replaces}<button value="publish">{t.policies.publishButton}</button>{/if}
    </div>
  </form>
</Dialog>
