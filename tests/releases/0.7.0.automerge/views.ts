// Turns policies, changes and outcomes into elements.

import { getChangesMetaSince, getConflicts } from '@automerge/automerge';
import type { Doc } from '@automerge/automerge';
import type { Calendar, Policy } from './calendar';
import type { Submitted } from './draft';

const CHANGES_SHOWN = 10;
const OUTCOMES = { applied: 'Applied', pending: 'Awaits approval', conflict: 'Conflict', not_applied: 'Not applied', already_written: 'Already written' };
const STATUSES = { active: '', cancelled: 'canceled', revoked: 'revoked' };
const LABELS = new Map([
  ['terms/title', 'Title'],
  ['terms/description', 'Text'],
  ['terms/start_date', 'First day'],
  ['terms/end_date', 'Last day'],
  ['status', 'Status'],
]);

export function policyItem(id: string, { terms, amendments, status }: Policy, button: HTMLElement): HTMLElement {
  const days = terms.end_date ? `${terms.start_date} to ${terms.end_date}` : `from ${terms.start_date}`;
  const amended = Object.keys(amendments).map((day) => `amended from ${day}`);
  const contested = Object.keys(terms).filter((name) => getConflicts(terms, name));

  return element(
    'li',
    '',
    element('header', '', element('h3', '', terms.title), button),
    element('p', 'detail', [id, days, ...amended, STATUSES[status]].filter(Boolean).join(' · ')),
    element('p', 'text', terms.description),
    ...contested.map((name) => element('span', 'mark conflict', `Conflict: ${label(`terms/${name}`)}`)),
  );
}

/** The latest changes that users have made. Unlike `getHistory`, this does not decode their operations. */
export function changeItems(doc: Doc<Calendar>): HTMLElement[] {
  const changes = getChangesMetaSince(doc, []).filter(({ message }) => message?.includes('"entry"'));
  const latest = changes.sort((a, b) => a.time - b.time).slice(-CHANGES_SHOWN).reverse();

  return latest.map(({ message, time }) => {
    const { person, office, reason, approved } = JSON.parse(message!);
    const author = person ? `${person} at ${office}` : office;
    const detail = [new Date(time * 1000).toLocaleString(), reason].filter(Boolean).join(' · ');
    return element('li', '', element('p', '', `${approved ? 'Approved' : 'Changed'} by ${author}`), element('p', 'detail', detail));
  });
}

export function outcomeItems({ outcomes, warnings }: Submitted): HTMLElement[] {
  const lines = outcomes.map(({ policy, field, outcome, reason }) => {
    const subject = [policy, field && label(field)].filter(Boolean).join(' · ');
    return element('p', '', element('span', `mark ${outcome}`, OUTCOMES[outcome]), reason ? `${subject}: ${reason}` : subject);
  });
  if (lines.length === 0) lines.push(element('p', '', 'The draft changed nothing.'));
  return [...lines, ...warnings.map((warning) => element('p', 'warning', `Warning: ${warning}`))];
}

function label(field: string): string {
  return LABELS.get(field) ?? field;
}

/** Strings become text nodes, so a user's text is never parsed as HTML. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}
