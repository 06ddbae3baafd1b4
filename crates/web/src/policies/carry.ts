// An amendment stores its whole text and document list, so a change must be carried into later ones.

import { confirm } from '../lib/confirm.svelte';
import { isSame } from '../lib/patch';
import { Declined } from '../lib/surprises';
import { t } from '../lib/texts';
import { atWall } from '../lib/time';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';
import { adoptedContent, amendmentsOf, contentOn, withFields } from './amendments';
import { formOf, type Form } from './form';
import { mergeField } from './merge';
import { rebase, type Apply } from './rebase';
import { attempt, update } from './requests';

const QUOTES_MAX = 5;
const QUOTE_LENGTH_MAX = 60;

/** The node's warning about the fields on which `carry` has already reported. */
export const OVERRIDDEN = ['other_terms'];

/**
 * Adds to `amendments` the edits of later ones that follow from turning the terms of `day` into `form`. It writes nothing.
 * If an amendment cannot take the whole change, it asks first, and throws `Declined` unless the user accepts that.
 */
export async function carry(policy: Policy, day: string, form: Form, amendments: JsonObject = {}): Promise<JsonObject> {
  const adopted = adoptedContent(policy);
  const adoptedFields = new Map(amendmentsOf(adopted));
  const later: Record<string, JsonObject> = {};
  const warnings: string[] = [];
  async function carryField<T>(name: string, read: (form: Form) => T, partsOf: (value: T) => Parts) {
    const apply: Apply<T> = async (base, changed, own) => {
      const { variants, clashes } = await mergeField(name, base, [own, changed]);
      return { value: variants[0] ?? read(formOf({})), isComplete: !clashes };
    };
    let changed = read(form);
    const removed = amendmentsOf(policy.content).find(([from, stored]) => amendments[from] === null && name in stored)?.[0];
    for (const [from, stored] of amendmentsOf(policy.content)) {
      if (from <= day || stored[name] === undefined) continue;
      const stepOf = (content: CalendarEvent) => ({ previous: read(formBefore(content, from)), own: read(formOf(contentOn(content, from))) });
      const [working, wanted] = [stepOf(policy.content), changed];
      const { value, isComplete } = await rebase(apply, stepOf(adopted), working, wanted, adoptedFields.get(from)?.[name] === undefined);
      changed = value;
      // The node takes a removed amendment out of pending ones, without making this user their author.
      if (removed && removed < from && !isSame(adoptedFields.get(from)?.[name], stored[name])) continue;
      if (!isSame(value, working.own)) later[from] = { ...later[from], [name]: value };
      if (!isComplete) warnings.push(t.authoring.notCarried(atWall(from, true), quote(missing([stepOf(adopted).previous, working.previous].map(partsOf), partsOf(wanted), partsOf(value)))));
    }
  }
  await carryField('description', ({ text }) => text, (text) => new Map(text.split(/(?<=\S{3}[.!?])\s+|\s*\n\s*/).map((sentence) => [sentence, sentence])));
  await carryField('fasti:documents', ({ files }) => files, (files) => new Map(files.map(({ name, sha256 }) => [sha256 + name, name])));
  if (warnings.length > 0 && !(await confirm({ title: t.review.surprising, text: warnings.join(' '), action: t.review.saveAnyway }))) throw new Declined();
  return { ...later, ...amendments };
}

/** Publishes `fields` with the amendments that `carry` returned. */
export const updateWith = (policy: Policy, fields: JsonObject, amendments: JsonObject, reason?: string, expected = OVERRIDDEN) =>
  update(policy, { ...fields, 'fasti:amendments': Object.keys(amendments).length > 0 ? amendments : undefined }, 'policy_update', reason, expected);

/** After a confirmation, proposes to remove an amendment and to take its changes out of later ones. Returns whether it did. */
export async function removeAmendment(policy: Policy, day: string): Promise<boolean> {
  const answer = await confirm({ title: t.timeline.amendment(atWall(day, true)), text: t.authoring.removes, action: t.authoring.remove, isDanger: true, hasReason: true });
  if (!answer) return false;
  const remove = async () => updateWith(policy, { 'fasti:review': 'proposal' }, await carry(policy, day, formBefore(policy.content, day), { [day]: null }), answer.reason);
  return attempt(remove, t.policies.proposed(policy.title));
}

const formBefore = (content: CalendarEvent, day: string) => formOf(amendmentsOf(content).reduce((result, [from, fields]) => (from < day ? withFields(result, fields) : result), content));

/** The sentences or document names that a warning can quote, by their content. */
type Parts = Map<string, string>;

/** What a change adds and the result lacks, and what it deletes and the result keeps. Failing that, all that it deletes. */
function missing(bases: Parts[], changed: Parts, result: Parts): string[] {
  const added = [...changed].filter(([key]) => !result.has(key) && bases.some((base) => !base.has(key)));
  const deleted = bases.flatMap((base) => [...base]).filter(([key]) => !changed.has(key));
  const lost = [...added, ...deleted.filter(([key]) => result.has(key))];
  return (lost.length > 0 ? lost : deleted).map(([, text]) => text).filter(Boolean);
}

function quote(passages: string[]): string {
  const quotes = [...new Set(passages)].map((text) => `“${text.slice(0, QUOTE_LENGTH_MAX)}${text.length > QUOTE_LENGTH_MAX ? '…' : ''}”`);
  return quotes.slice(0, QUOTES_MAX).join(', ') + (quotes.length > QUOTES_MAX ? ` (+${quotes.length - QUOTES_MAX})` : '');
}
