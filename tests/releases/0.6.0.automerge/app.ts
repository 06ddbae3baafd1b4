// The user interface. A policy's text is bound to the document. Its other terms are in a form, which updates never redraw.

import { bindText } from './bind';
import { type ReturnedEdit, type Terms, unansweredChanges } from './carry-over.mjs';
import { type Answer, type Outcome, type Policy, type Version, Replica } from './replica';

const MAX_ANSWERS_SHOWN = 20;
/** The terms that the form edits, with their labels. `tags` is a custom field that holds a list. */
const FIELDS = new Map([
  ['title', 'Title'],
  ['start_date', 'First day'],
  ['end_date', 'Last day'],
  ['tags', 'Tags'],
]);
const OUTCOMES = { applied: 'Applied', pending: 'Pending', conflict: 'Conflict', not_applied: 'Not applied' };

/** A policy's item in the list. It is kept across updates, so that its text area keeps the focus. */
interface Card {
  item: HTMLElement;
  update: (policy: Policy) => void;
}

const cards = new Map<string, Card>();
const dialog = document.querySelector('dialog')!;
const form = document.querySelector('form')!;
const byId = (id: string): HTMLElement => document.getElementById(id)!;
const input = (name: string): HTMLInputElement => form.elements.namedItem(name) as HTMLInputElement;
const label = (field: string): string => FIELDS.get(field) ?? (field === 'description' ? 'Text' : field);

function render(replica: Replica): void {
  const { handle, peer, state } = replica;
  const version = replica.version();
  const unanswered = handle ? unansweredChanges(handle.doc()).length : 0;
  byId('connection').textContent = peer ? 'Connected' : 'Offline';
  byId('connection').className = peer ? 'mark applied' : 'mark pending';
  byId('unanswered').textContent = `${unanswered} unanswered ${unanswered === 1 ? 'edit' : 'edits'}`;
  byId('stopped').hidden = !state.stopped;
  byId('stopped-reason').textContent = state.stopped ?? '';
  byId('returned-section').hidden = state.returned.length === 0;
  byId('returned').replaceChildren(...state.returned.map((edit) => returnedItem(replica, edit)));
  if (!version) return;

  const { policies, edits = {} } = version.calendar;
  for (const [id, card] of cards) {
    if (Object.hasOwn(policies, id)) continue;
    card.item.remove();
    cards.delete(id);
  }
  Object.keys(policies).sort().forEach((id, at) => {
    if (!cards.has(id)) {
      cards.set(id, policyCard(replica, id));
      byId('policies').insertBefore(cards.get(id)!.item, byId('policies').children[at] ?? null);
    }
    cards.get(id)!.update(policies[id]);
  });
  byId('add').toggleAttribute('disabled', Boolean(state.stopped));
  byId('add').onclick = () => openForm(replica, version);

  const answers = Object.entries<Answer>(edits).flatMap(([hash, answer]) => (hash === 'stopped' ? [] : [answer]));
  const newest = answers.sort((a, b) => b.number - a.number).flatMap(answerItem).slice(0, MAX_ANSWERS_SHOWN);
  byId('answers').replaceChildren(...newest);
}

function policyCard(replica: Replica, id: string): Card {
  const button = Object.assign(actionButton('Details', () => openForm(replica, replica.version()!, id)), { id: `edit-${id}` });
  const area = Object.assign(element('textarea', ''), { ariaLabel: `Text of ${id}` });
  const [heading, detail, notes] = [element('h3', ''), element('p', 'detail'), element('div', '')];
  const updateArea = bindText(area, id, () => replica.handle!);
  const update = ({ terms, standing, pending = [], conflicts = [], conflict_values = {} }: Policy): void => {
    const days = terms.end_date ? `${terms.start_date} to ${terms.end_date}` : `from ${terms.start_date}`;
    heading.textContent = format(terms.title ?? id);
    detail.textContent = [id, days, standing?.replace('_', ' ') ?? 'unanswered'].join(' · ');
    button.disabled = area.readOnly = Boolean(replica.state.stopped);
    updateArea();
    notes.replaceChildren(
      element('p', 'tags', ...[terms.tags ?? []].flat().map((tag) => element('span', 'mark', format(tag)))),
      ...pending.map((field) => element('span', 'mark pending', `Pending: ${label(field)}`)),
      ...conflicts.map((field) => element('span', 'mark conflict', `Conflict: ${label(field)}`)),
      ...Object.entries(conflict_values).map(([field, all]) => element('p', 'text warning', `Other value of ${label(field)}: ${format(all)}`)),
    );
  };
  return { item: element('li', '', element('header', '', heading, button), detail, area, notes), update };
}

function answerItem({ outcomes, warnings }: Answer): HTMLElement[] {
  const shown = outcomes.filter((outcome) => !outcome.folded_into);
  const lines = [...shown.map(outcomeLine), ...warnings.map((warning) => element('p', 'warning', `Warning: ${warning}`))];
  return lines.length ? [element('li', '', ...lines)] : [];
}

function outcomeLine({ policy, field, outcome, value, reason, from, pending }: Outcome): HTMLElement {
  const notes = [from && `from ${from}`, pending && 'awaits approval', reason].filter(Boolean);
  return element(
    'div',
    'outcome',
    element('p', '', element('span', `mark ${outcome}`, OUTCOMES[outcome]), ' ', [policy, label(field)].filter(Boolean).join(' · ')),
    element('p', 'text', value === undefined ? '' : format(value)),
    element('p', 'detail', notes.join('; ')),
  );
}

function returnedItem(replica: Replica, edit: ReturnedEdit): HTMLElement {
  const heading = element('h3', '', `${edit.policy} · ${label(edit.path.join('/'))}`);
  return element(
    'li',
    '',
    element('header', '', heading, actionButton('Dismiss', () => replica.dismiss(edit))),
    element('p', 'text', format(edit.value)),
    element('p', 'detail', `Not repeated, because ${edit.reason}.`),
  );
}

/** Opens the form with a policy of the version that is on screen, or empty for a new policy. */
function openForm(replica: Replica, seen: Version, id?: string): void {
  const terms = id === undefined ? {} : seen.calendar.policies[id].terms;
  input('policy').value = id ?? '';
  input('policy').readOnly = id !== undefined;
  byId('form-error').textContent = '';
  const initial = new Map<string, string>();
  for (const name of FIELDS.keys()) {
    const lines = [terms[name] ?? []].flat();
    input(name).value = lines.map(format).join('\n');
    // Another program may have stored numbers or objects, which the form would turn into strings.
    input(name).readOnly = lines.some((line) => typeof line !== 'string');
    // Read the value back, because the browser normalizes line breaks.
    initial.set(name, input(name).value);
  }

  form.onsubmit = async (event) => {
    event.preventDefault();
    const policy = id ?? input('policy').value.trim();
    const changed = [...FIELDS.keys()].filter((name) => input(name).value !== initial.get(name));
    const fields: Terms = Object.fromEntries(changed.map((name) => [name, parse(name, input(name).value)]));
    try {
      if (id === undefined && Object.hasOwn(seen.calendar.policies, policy)) throw new Error(`${policy} already exists`);
      form.inert = true;
      await replica.save(seen, policy, fields);
      dialog.close();
    } catch (error) {
      byId('form-error').textContent = String(error);
    } finally {
      form.inert = false;
    }
  };
  dialog.showModal();
}

function parse(name: string, text: string): unknown {
  if (name === 'tags') return text.split('\n').map((line) => line.trim()).filter(Boolean);
  return text || null;
}

function format(value: unknown): string {
  if (value === null) return '(cleared)';
  if (Array.isArray(value)) return value.map(format).join(', ');
  if (typeof value !== 'object') return String(value);
  return Object.entries(value).map(([key, item]) => `${key}: ${format(item)}`).join(', ');
}

/** Strings become text nodes, so a user's text is never parsed as HTML. */
function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}

function actionButton(text: string, onclick: () => unknown): HTMLButtonElement {
  return Object.assign(element('button', '', text), { onclick });
}

/** Moves the secret URL from the address bar to this tab's storage, where a reload finds it. */
function takeNodeUrl(): string {
  if (location.hash) sessionStorage.setItem('node', location.hash.slice(1));
  history.replaceState(null, '', location.pathname);
  const url = sessionStorage.getItem('node');
  if (!url) throw new Error('Open the address that npm start printed.');
  return url;
}

async function main(): Promise<void> {
  const nodeUrl = takeNodeUrl();
  byId('node').textContent = new URL(nodeUrl).host;
  // A database for each secret URL keeps different users' edits apart.
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(nodeUrl));
  const database = `fasti-${btoa(String.fromCharCode(...new Uint8Array(digest)))}`;

  // One tab at a time uses the database. Otherwise a tab could delete a document that holds another tab's edits.
  byId('connection').textContent = 'Waiting for another tab to close';
  await new Promise((acquired) => navigator.locks.request(database, () => new Promise(() => acquired(undefined))));

  const replica = new Replica(database);
  replica.onChange = () => render(replica);
  byId('cancel').onclick = () => dialog.close();
  byId('discard').onclick = () => replica.discard().then(() => location.reload());
  render(replica);
  await replica.start(nodeUrl);
}

addEventListener('hashchange', () => location.reload());
addEventListener('unhandledrejection', ({ reason }) => (byId('error').textContent = String(reason)));
void main();
