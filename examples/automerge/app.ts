// The page: the network's policies, and the user's draft of one of them.

import { IndexedDBStorageAdapter } from '@automerge/automerge-repo-storage-indexeddb';
import type { EditorView } from '@codemirror/view';
import { type Calendar, type Conflict, connect, type Draft, FastiError, type ReplacedDraft } from 'fasti-client';
import { bindForm } from './editor';
import { changeItems, label, officeMarks, policyItem, proposalItem, replacedSection, resultItems, warningItems } from './views';

const byId = (id: string): HTMLElement => document.getElementById(id)!;
const form = document.querySelector('form')!;
const reasonInput = form.elements.namedItem('reason') as HTMLInputElement;

let calendar: Calendar;
let open: { draft: Draft; editor: EditorView } | undefined;
/** The drafts whose values have awaited approval. They stay listed after the decision. */
const proposals = new Set<Draft>();
/** The inputs from which each list was last built. */
const drawn = new Map<string, unknown[]>();

function render(): void {
  if (open && !calendar.drafts.includes(open.draft)) closeForm();

  byId('diverged').hidden = !calendar.divergence;
  form.hidden = !open;
  if (open) renderDraft(open.draft);

  const { offices, policies, replacedDrafts } = calendar;
  const isEditing = Boolean(open);
  const unsent = replacedDrafts.map((replaced) => replaced.unsent);
  const listed = [...proposals];
  draw('offices', offices.map(({ state }) => state), () => officeMarks(offices));
  draw('replaced', [isEditing, ...unsent], () => replacedDrafts.map((replaced) => replacedItem(replaced, isEditing)));
  draw('proposals', [isEditing, ...listed.flatMap(({ state, outcomes }) => [state, ...outcomes])], () => listed.map((draft) => listedProposal(draft, isEditing)));
  draw('changes', [policies], () => changeItems(calendar.doc));
  draw('policies', [policies, isEditing], () => Object.keys(policies).sort().map((id) => listedPolicy(id, isEditing)));
}

/** Rebuilds a list only if its inputs have changed, because every key causes a render. */
function draw(id: string, inputs: unknown[], build: () => Node[]): void {
  const previous = drawn.get(id);
  if (previous?.length === inputs.length && inputs.every((input, index) => input === previous[index])) return;
  drawn.set(id, inputs);
  byId(id).replaceChildren(...build());
}

function renderDraft(draft: Draft): void {
  const fields = draft.unsent.map(({ path }) => label(path.join('/')));
  byId('unsent').textContent = fields.length > 0 ? `To submit: ${fields.join(', ')}` : '';
  byId('delay').textContent = draft.delay ? `Not submitted yet: ${draft.delay}. This page keeps trying.` : '';

  if (calendar.storageError) byId('saved').textContent = 'This browser cannot save the draft';
  else byId('saved').textContent = calendar.isSaved ? 'Saved in this browser' : 'Saving';
}

function listedPolicy(id: string, isEditing: boolean): HTMLElement {
  return policyItem(calendar, id, {
    disabled: isEditing,
    edit: () => openDraft(calendar.draft(), id),
    keep: (conflict) => keepShownValue(id, conflict),
  });
}

function listedProposal(draft: Draft, isEditing: boolean): HTMLElement {
  const edit = (): void => openDraft(draft, draft.outcomes[0].policy!);
  const dismiss = (): void => {
    if (draft.unsent.length > 0 && !confirm('Discard this draft?')) return;
    proposals.delete(draft);
    draft.discard();
    render();
  };
  return proposalItem(draft.outcomes, { disabled: isEditing, edit: draft.state === 'open' ? edit : undefined, dismiss });
}

/** Opens a draft that assigns the shown value again. Submitting it settles the conflict. */
function keepShownValue(id: string, { path, shown }: Conflict): void {
  const draft = calendar.draft();
  draft.change(({ policies }) => {
    const parent = path.slice(0, -1).reduce((map, key) => Reflect.get(map, key), policies[id] as object);
    Reflect.set(parent, path.at(-1)!, shown);
  });
  openDraft(draft, id);
}

function replacedItem(replaced: ReplacedDraft, isEditing: boolean): HTMLElement {
  const id = replaced.unsent[0].policy;
  const isNew = replaced.unsent[0].path.length === 0;
  const restore = (reason: string): void => {
    const draft = replaced.restore();
    openDraft(draft, id);
    reasonInput.value = reason;
    void submit(draft, reason);
  };
  return replacedSection(replaced, {
    disabled: isEditing,
    submit: isNew || Object.hasOwn(calendar.policies, id) ? restore : undefined,
    discard: () => confirm('Discard these values?') && replaced.discard(),
  });
}

function openDraft(draft: Draft, id: string): void {
  closeForm();
  form.reset();
  open = { draft, editor: bindForm(form, draft, id) };

  const days = Object.keys(draft.policies[id].amendments).sort().join(', ');
  byId('draft-heading').textContent = `Draft of ${id}`;
  byId('amended').textContent = days && `These are the original terms. The amendments from ${days} keep their values.`;
  byId('refusal').textContent = '';
  byId('outcomes').replaceChildren();
  render();
  form.scrollIntoView({ block: 'nearest' });
}

function closeForm(): void {
  open?.editor.destroy();
  open = undefined;
}

async function submit(draft: Draft, reason?: string): Promise<void> {
  byId('refusal').textContent = '';
  try {
    const submitted = await draft.submit(reason || undefined);
    if (draft.outcomes.some(({ pending }) => pending)) {
      proposals.add(draft);
      byId('outcomes').replaceChildren(...warningItems(submitted.warnings));
      // The form is free for another draft while this one waits.
      if (open?.draft === draft && draft.unsent.length === 0) closeForm();
    } else {
      proposals.delete(draft);
      byId('outcomes').replaceChildren(...resultItems(submitted));
    }
    render();
  } catch (error) {
    // A draft that was discarded or replaced has already left the form.
    if (draft.state === 'open') byId('refusal').textContent = `Your draft is kept. It was not submitted: ${(error as Error).message}.`;
  }
}

/** Continues with a draft that an earlier page load has left. */
function resume(draft: Draft): void {
  const [edit] = draft.unsent;
  const hasOutcomes = draft.state === 'open' && draft.outcomes.length > 0;
  if (hasOutcomes) return void proposals.add(draft);
  if (!edit) return draft.discard();
  openDraft(draft, edit.policy);
  if (draft.state === 'submitting') void submit(draft);
}

/** Moves the secret URLs from the address bar to this tab's storage, where a reload finds them. */
function takeOffices(): string[] {
  if (location.hash) sessionStorage.setItem('offices', location.hash.slice(1));
  history.replaceState(null, '', location.pathname);
  const urls = sessionStorage.getItem('offices');
  if (!urls) throw new Error('Open the address that npm start printed.');
  return urls.split(',');
}

/** One tab at a time can use the storage. */
async function connectWhenFree(offices: string[]): Promise<Calendar> {
  const storage = new IndexedDBStorageAdapter('fasti');
  for (;;) {
    try {
      return await connect(offices, { storage });
    } catch (error) {
      if (!(error instanceof FastiError && error.code === 'storage-in-use')) throw error;
      byId('offices').textContent = 'Waiting for another tab to close';
    }
  }
}

async function main(): Promise<void> {
  calendar = await connectWhenFree(takeOffices());
  calendar.subscribe(render);

  form.onsubmit = (event) => {
    event.preventDefault();
    void submit(open!.draft, reasonInput.value);
  };
  byId('discard').onclick = () => confirm('Discard this draft?') && open!.draft.discard();
  byId('reset').onclick = () => calendar.reset();

  for (const draft of calendar.drafts) resume(draft);
  render();
}

addEventListener('hashchange', () => location.reload());
addEventListener('unhandledrejection', ({ reason }) => (byId('error').textContent = String(reason)));
void main();
