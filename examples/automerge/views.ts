// Turns offices, policies, changes and outcomes into elements.

import { type Doc, getChangesMetaSince } from '@automerge/automerge';
import { termsOn } from 'fasti-client';
import type { Calendar, Conflict, Json, NetworkDocument, Office, OfficeState, Outcome, ReplacedDraft, Submitted } from 'fasti-client';

const CHANGES_SHOWN = 10;
const OUTCOMES = { applied: 'Applied', pending: 'Awaits approval', conflict: 'Conflict', not_applied: 'Not applied', already_written: 'Already written' };
const STATUSES = { active: '', cancelled: 'canceled', revoked: 'revoked' };
const MIXED = 'Two offices have changed this policy, and have not merged it yet. These values can differ from the result.';
const ERASED = 'The calendar was replaced after an erasure. Check that your changes contain nothing that was erased.';
const LOST = 'This browser had these values, and the office does not. Submit them if they should apply.';
const OFFICE_STATES: Record<OfficeState, string> = {
  connecting: 'Connecting',
  connected: 'Connected',
  offline: 'Offline',
  unavailable: 'Not ready',
  behind: 'Behind',
  'other-document': 'Has another document',
  revoked: 'URL revoked',
  'wrong-url': 'needs a new URL',
};
const LABELS = new Map([
  ['terms/title', 'Title'],
  ['terms/description', 'Text'],
  ['terms/start_date', 'First day'],
  ['terms/end_date', 'Last day'],
  ['status', 'Status'],
]);

interface PolicyActions {
  disabled: boolean;
  edit(): void;
  keep(conflict: Conflict): void;
}

interface ProposalActions {
  disabled: boolean;
  /** Absent once the draft has ended. */
  edit?(): void;
  dismiss(): void;
}

interface ReplacedActions {
  disabled: boolean;
  /** Absent if the policy no longer exists. */
  submit?(reason: string): void;
  discard(): void;
}

export function officeMarks(offices: Office[]): HTMLElement[] {
  return offices.map(({ address, state }) => element('span', `mark ${state}`, `${new URL(address).host}: ${OFFICE_STATES[state]}`));
}

/** Shows today's terms. */
export function policyItem(calendar: Calendar, id: string, { disabled, edit, keep }: PolicyActions): HTMLElement {
  const policy = calendar.policies[id];
  const terms = termsOn(policy, today());
  const days = terms.end_date ? `${terms.start_date} to ${terms.end_date}` : `from ${terms.start_date}`;
  const amended = Object.keys(policy.amendments).sort().map((day) => `amended from ${day}`);
  const conflicts = calendar.conflicts(id);

  return element(
    'li',
    '',
    element('header', '', element('h3', '', terms.title), button('Edit', { ariaLabel: `Edit ${id}`, disabled, onclick: edit })),
    element('p', 'detail', [id, days, ...amended, STATUSES[policy.status]].filter(Boolean).join(' · ')),
    element('p', 'warning', calendar.isMixed(id) ? MIXED : ''),
    element('p', 'text', terms.description),
    ...conflicts.map((conflict) => conflictItem(conflict, button('Keep the shown value', { disabled, onclick: () => keep(conflict) }))),
  );
}

function conflictItem({ path, shown, others }: Conflict, keep: HTMLElement): HTMLElement {
  return element(
    'div',
    'rival',
    element('span', 'mark conflict', `Conflict: ${label(path.join('/'))}`),
    element('p', 'text', `Shown: ${asText(shown)}`),
    ...others.map((other) => element('p', 'text', `Other value: ${asText(other)}`)),
    keep,
  );
}

/** The values from before an erasure, or those that the offices have lost. They are sent only if the user confirms them. */
export function replacedSection({ unsent, reason, isLost }: ReplacedDraft, { disabled, submit, discard }: ReplacedActions): HTMLElement {
  const values = unsent.flatMap(({ path, value }) => [element('h3', '', label(path.join('/'))), element('p', 'text', asText(value))]);
  const request = isLost ? LOST : ERASED;
  const advice = submit ? request : 'This policy no longer exists. Copy anything that you still need.';
  const reasonInput = Object.assign(element('input', ''), { value: reason ?? '' });
  const reasonField = submit ? [element('label', '', 'Reason ', reasonInput)] : [];
  const submitButton = submit ? [button('Submit these changes', { disabled, onclick: () => submit(reasonInput.value) }), ' '] : [];

  return element(
    'section',
    '',
    element('h2', '', `${isLost ? 'Lost' : 'Unsent'} changes to ${unsent[0].policy}`),
    Object.assign(element('p', 'alert', advice), { role: 'alert' }),
    ...values,
    ...reasonField,
    element('p', '', ...submitButton, button('Discard these changes', { onclick: discard })),
  );
}

/** The latest changes that users have made. Unlike `getHistory`, this does not decode their operations. */
export function changeItems(doc: Doc<NetworkDocument>): HTMLElement[] {
  const changes = getChangesMetaSince(doc, []).filter(({ message }) => message?.includes('"entry"'));
  const latest = changes.sort((a, b) => a.time - b.time).slice(-CHANGES_SHOWN).reverse();

  return latest.map(({ message, time }) => {
    const { policy, person, office, reason, approved } = JSON.parse(message!);
    const author = person ? `${person} at ${office}` : office;
    const detail = [new Date(time * 1000).toLocaleString(), reason].filter(Boolean).join(' · ');
    return element('li', '', element('p', '', `${policy} ${approved ? 'approved' : 'changed'} by ${author}`), element('p', 'detail', detail));
  });
}

/** A draft that awaits approval, or the decision about it. */
export function proposalItem(outcomes: readonly Outcome[], { disabled, edit, dismiss }: ProposalActions): HTMLElement {
  const editButton = edit ? [button('Edit this draft', { disabled, onclick: edit }), ' '] : [];
  return element('section', '', ...outcomes.map(outcomeItem), element('div', '', ...editButton, button('Dismiss', { disabled, onclick: dismiss })));
}

export function resultItems({ outcomes, warnings, isShown }: Submitted): HTMLElement[] {
  const lines = outcomes.map(outcomeItem);
  if (lines.length === 0) lines.push(element('p', '', 'The draft changed nothing.'));
  if (!isShown) lines.push(element('p', 'warning', 'The office has your changes. The list can take a while to show them.'));
  return [...lines, ...warningItems(warnings)];
}

export function warningItems(warnings: string[]): HTMLElement[] {
  return warnings.map((warning) => element('p', 'warning', `Warning: ${warning}`));
}

function outcomeItem({ policy, field, outcome, reason }: Outcome): HTMLElement {
  const subject = [policy, field && label(field)].filter(Boolean).join(' · ');
  return element('p', '', element('span', `mark ${outcome}`, OUTCOMES[outcome]), reason ? `${subject}: ${reason}` : subject);
}

export function label(field: string): string {
  return LABELS.get(field) ?? field;
}

function asText(value: Json | undefined): string {
  if (value === undefined || value === null) return '(none)';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** The day in the browser's time zone, as `YYYY-MM-DD`. */
function today(): string {
  const now = new Date();
  return new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

function button(text: string, properties: Partial<HTMLButtonElement>): HTMLButtonElement {
  return Object.assign(element('button', '', text), properties);
}

/** Strings become text nodes, so a user's text is never parsed as HTML. */
function element<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, className: string, ...children: (Node | string)[]): HTMLElementTagNameMap[Tag] {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}
