// An amendment stores its whole text and document list, so a change must be carried into later ones.

import { confirm } from '../lib/confirm.svelte';
import { directory } from '../lib/directory.svelte';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { atWall } from '../lib/time';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';
import { adoptedOf, amendmentsOf, contentOn, withFields } from './amendments';
import { FILES, TEXT, carry, type Merger } from './diff3';
import { formOf, type Form } from './form';
import { attempt, update, warn } from './requests';

const QUOTES_MAX = 5;
const QUOTE_LENGTH_MAX = 60;

/** Publishes `fields` and `amendments`, which turn the terms of `day` into `form`. Warns of each later amendment that lacks part of the change. */
export async function updateAndCarry(policy: Policy, day: string, form: Form, fields: JsonObject, amendments: JsonObject = {}, reason?: string) {
  const adopted = ((policy.changed && adoptedOf(policy)) || policy).content;
  const adoptedFields = new Map(amendmentsOf(adopted));
  const later: Record<string, JsonObject> = {};
  const warnings: string[] = [];
  function carryField<T>(name: string, read: (form: Form) => T, merger: Merger<T>) {
    let changed = read(form);
    const removed = amendmentsOf(policy.content).find(([from, stored]) => amendments[from] === null && name in stored)?.[0];
    for (const [from, stored] of amendmentsOf(policy.content)) {
      if (from <= day || stored[name] === undefined) continue;
      const stepOf = (content: CalendarEvent) => ({ previous: read(formBefore(content, from)), own: read(formOf(contentOn(content, from))) });
      const working = stepOf(policy.content);
      const { value, skipped } = carry(merger, stepOf(adopted), working, changed, adoptedFields.get(from)?.[name] === undefined);
      changed = value;
      // The node takes a removed amendment out of pending ones by sentence, without making this user their author.
      if (directory.hasLevel4 && removed && removed < from && !isSame(adoptedFields.get(from)?.[name], stored[name])) continue;
      if (!isSame(value, working.own)) later[from] = { ...later[from], [name]: value };
      if (skipped.length > 0) warnings.push(t.authoring.notCarried(atWall(from, true), quote(skipped)));
    }
  }
  carryField('description', ({ text }) => text, TEXT);
  carryField('fasti:documents', ({ files }) => files, FILES);
  const all = { ...later, ...amendments };
  const result = await update(policy, { ...fields, 'fasti:amendments': Object.keys(all).length > 0 ? all : undefined }, 'policy_update', reason);
  // Several notices would push each other out.
  if (warnings.length > 0) warn(warnings.join(' '));
  return result;
}

/** After a confirmation, proposes to remove an amendment and to take its changes out of later ones. Returns whether it did. */
export async function removeAmendment(policy: Policy, day: string): Promise<boolean> {
  const answer = await confirm({ title: t.timeline.amendment(atWall(day, true)), text: t.authoring.removes, action: t.authoring.remove, isDanger: true, hasReason: true });
  if (!answer) return false;
  return attempt(() => updateAndCarry(policy, day, formBefore(policy.content, day), { 'fasti:review': 'proposal' }, { [day]: null }, answer.reason), t.policies.proposed(policy.title));
}

const formBefore = (content: CalendarEvent, day: string) => formOf(amendmentsOf(content).reduce((result, [from, fields]) => (from < day ? withFields(result, fields) : result), content));

function quote(passages: string[]): string {
  const quotes = [...new Set(passages)].map((text) => `“${text.slice(0, QUOTE_LENGTH_MAX)}${text.length > QUOTE_LENGTH_MAX ? '…' : ''}”`);
  return quotes.slice(0, QUOTES_MAX).join(', ') + (quotes.length > QUOTES_MAX ? ` (+${quotes.length - QUOTES_MAX})` : '');
}
