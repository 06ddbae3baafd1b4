// The page: the network's policies, the user's draft of one of them, and the choice of an office.

import type { EditorView } from '@codemirror/view';
import { SyncedCalendar } from './calendar';
import { Draft } from './draft';
import { bindForm } from './editor';
import { changeItems, element, outcomeItems, policyItem } from './views';

const byId = (id: string): HTMLElement => document.getElementById(id)!;
const form = document.querySelector('form')!;
const officeChoice = document.querySelector('select')!;
const calendar = new SyncedCalendar();
let open: { draft: Draft; editor: EditorView } | undefined;

function render(): void {
  byId('connection').textContent = calendar.isConnected ? 'Connected' : 'Offline';
  byId('connection').className = calendar.isConnected ? 'mark applied' : 'mark pending';
  form.hidden = !open;
  if (!calendar.handle) return;

  byId('replaced').hidden = !open || open.draft.origin.document === calendar.handle.url;
  const doc = calendar.handle.doc();
  const ids = Object.keys(doc.policies).sort();
  byId('policies').replaceChildren(...ids.map((id) => policyItem(id, doc.policies[id], editButton(id))));
  byId('changes').replaceChildren(...changeItems(doc));
}

function editButton(policy: string): HTMLButtonElement {
  const onclick = async (): Promise<void> => {
    byId('policies').inert = true;
    const draft = await Draft.create(calendar.handle!, policy).finally(() => (byId('policies').inert = false));
    byId('outcomes').replaceChildren();
    openDraft(draft);
  };
  return Object.assign(element('button', '', 'Edit'), { ariaLabel: `Edit ${policy}`, disabled: Boolean(open), onclick });
}

function openDraft(draft: Draft): void {
  form.reset();
  open = { draft, editor: bindForm(form, draft) };
  byId('draft-heading').textContent = `Draft of ${draft.origin.policy}`;
  byId('saved').textContent = 'Saved in this browser';

  let unsaved = 0;
  draft.handle.on('change', async () => {
    unsaved += 1;
    byId('saved').textContent = 'Saving';
    await draft.save();
    unsaved -= 1;
    if (unsaved === 0) byId('saved').textContent = 'Saved in this browser';
  });
  render();
}

function closeDraft(): void {
  open?.editor.destroy();
  open?.draft.discard();
  open = undefined;
  byId('refusal').textContent = '';
  render();
}

/** The draft stays open unless the office has taken all of it. */
async function submit(websocket: string): Promise<void> {
  // This is the `submit` URL that the command prints.
  const submitUrl = websocket.replace(/^ws/, 'http').replace('/automerge?', '/automerge/submit?');
  const reason = (form.elements.namedItem('reason') as HTMLInputElement).value;
  byId('refusal').textContent = '';
  form.inert = true;
  try {
    const submitted = await open!.draft.submit(submitUrl, reason);
    byId('outcomes').replaceChildren(...outcomeItems(submitted));
    if (submitted.outcomes.every(({ outcome }) => outcome !== 'not_applied')) closeDraft();
  } catch (error) {
    const cause = error instanceof TypeError ? 'the office is unreachable' : (error as Error).message;
    byId('refusal').textContent = `Your draft is kept. It was not submitted: ${cause}.`;
  } finally {
    form.inert = false;
  }
}

/** Moves the secret URLs from the address bar to this tab's storage, where a reload finds them. */
function takeOffices(): string[] {
  if (location.hash) sessionStorage.setItem('offices', location.hash.slice(1));
  history.replaceState(null, '', location.pathname);
  const urls = sessionStorage.getItem('offices');
  if (!urls) throw new Error('Open the address that npm start printed.');
  return urls.split(',');
}

/** Lists the offices, and returns the WebSocket URL of the chosen one. */
function chooseOffice(offices: string[]): string {
  const hosts = offices.map((url) => new URL(url).host);
  officeChoice.append(...hosts.map((host) => new Option(host)));
  officeChoice.selectedIndex = Math.max(0, hosts.indexOf(sessionStorage.getItem('office') ?? ''));
  officeChoice.onchange = async () => {
    sessionStorage.setItem('office', officeChoice.value);
    await open?.draft.save();
    location.reload();
  };
  return offices[officeChoice.selectedIndex];
}

async function main(): Promise<void> {
  const websocket = chooseOffice(takeOffices());

  // One tab at a time uses the draft. Otherwise a tab could discard another one's edits.
  byId('connection').textContent = 'Waiting for another tab to close';
  await new Promise((acquired) => navigator.locks.request('fasti', () => new Promise(() => acquired(undefined))));

  form.onsubmit = (event) => {
    event.preventDefault();
    void submit(websocket);
  };
  byId('discard').onclick = () => confirm('Discard this draft?') && closeDraft();
  calendar.onChange = render;

  const draft = await Draft.load();
  if (draft) openDraft(draft);
  render();
  await calendar.start(websocket);
}

addEventListener('hashchange', () => location.reload());
addEventListener('unhandledrejection', ({ reason }) => (byId('error').textContent = String(reason)));
void main();
