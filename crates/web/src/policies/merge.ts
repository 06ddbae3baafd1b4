// Merges an author's form with the changes that others saved meanwhile.

import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { atWall } from '../lib/time';
import { nameOf } from './custom';
import { mergeLines } from './diff3';
import { attachmentOf, describeFile } from './documents';
import type { Form } from './form';
import { describeMeeting, storedMeeting } from './meeting';

export type Side = 'mine' | 'theirs';

/** A paragraph or field that both changed. */
export interface Clash extends Record<Side, string> {
  /** Differs if either value changes again, so that an earlier choice does not apply. */
  key: string;
  name: string;
}

/** Lines that only one side rewrote need no choice, even next to the other side's. */
function mergeText(base: string, mine: string, theirs: string, choose: (mine: string, theirs: string) => string): string {
  return mergeLines(base, mine, theirs, (old, own, other) => {
    const isDisjoint = own.length === old.length && other.length === old.length && old.every((line, at) => line === own[at] || line === other[at] || own[at] === other[at]);
    return isDisjoint ? own.map((line, at) => (line === old[at] ? other[at]! : line)) : [choose(own.join(''), other.join(''))];
  });
}

const describeDay = (day: string) => day && atWall(day, true);

/** The form is valid only if `choices` has every clash's key. */
export function mergeForms(base: Form, mine: Form, theirs: Form, choices: Record<string, Side>): { form: Form; clashes: Clash[] } {
  const clashes: Clash[] = [];
  function choose<T>(name: string, own: T, other: T, describe: (value: T) => string): T {
    const key = JSON.stringify([clashes.length, name, own, other]);
    clashes.push({ key, name, mine: describe(own) || t.policies.unset, theirs: describe(other) || t.policies.unset });
    return choices[key] === 'theirs' ? other : own;
  }
  function field<T>(name: string, read: (form: Form) => T, describe: (value: T) => string = String): T {
    const [old, own, other] = [read(base), read(mine), read(theirs)];
    return isSame(old, own) || isSame(own, other) ? other : isSame(old, other) ? own : choose(name, own, other, describe);
  }
  function list<T>(name: string, read: (form: Form) => T[], keyOf: (item: T) => string, describe: (item: T) => string): T[] {
    const keys = new Set([...read(theirs), ...read(mine)].map(keyOf));
    const items = [...keys].map((key) => field(name, (form) => read(form).find((item) => keyOf(item) === key), (item) => (item ? describe(item) : '')));
    return items.filter((item) => item !== undefined);
  }
  const form: Form = {
    title: field(t.policies.name, ({ title }) => title),
    first: field(t.policies.first, ({ first }) => first, describeDay),
    last: field(t.policies.last, ({ last }) => last, describeDay),
    text: mergeText(base.text, mine.text, theirs.text, (own, other) => choose(t.policies.text, own, other, (text) => text.trim())),
    documents: Object.fromEntries(list(t.documents.one, ({ documents }) => Object.entries(documents), ([id]) => id, ([, file]) => describeFile(file))),
    files: list(t.documents.one, ({ files }) => files, ({ name }) => name, (file) => describeFile(attachmentOf(file))),
    replaces: field(t.authoring.replaces, ({ replaces }) => replaces),
    offices: field(t.terms.audience, ({ offices }) => offices, (offices) => offices?.map(({ name }) => name).join(', ') ?? t.terms.allOffices),
    meeting: field(t.terms.meeting, ({ meeting }) => meeting, (meeting) => (meeting ? `${meeting.title} ${describeMeeting(storedMeeting(meeting, mine.first), mine.first)}` : '')),
    deadlines: list(t.terms.deadlines, ({ deadlines }) => deadlines, ({ name }) => name.trim(), ({ name, day }) => `${name}: ${describeDay(day)}`),
    due: field(t.terms.due, ({ due }) => due, describeDay),
    custom: list(t.terms.fields, ({ custom }) => custom, nameOf, ({ name, value }) => `${name}: ${value}`),
  };
  return { form, clashes };
}
