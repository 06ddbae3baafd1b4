// An amendment stores its whole text and document list, so a change must be carried into later ones.

import { isSame } from '../lib/patch';
import type { CalendarEvent, JsonObject } from '../lib/types';
import { amendmentsOf, withFields } from './amendments';
import { datesOf } from './dates';
import type { StoredFile } from './documents';
import { formOf, type Form } from './form';
import { mergeText } from './merge';

/** The value of `fasti:amendments` that carries a change to a day's terms forward, if any is needed. */
export function carriedForward(content: CalendarEvent, day: string, before: Form, after: Form): JsonObject | undefined {
  const { start } = datesOf(content);
  const later = carriedAfter(content, day > start ? day : start, before, after);
  return Object.keys(later).length > 0 ? later : undefined;
}

/** The value of `fasti:amendments` that removes one, and takes its changes out of later ones. */
export function removal(content: CalendarEvent, day: string): JsonObject {
  const formWith = (includes: (from: string) => boolean) => formOf(amendmentsOf(content).reduce((result, [from, fields]) => (includes(from) ? withFields(result, fields) : result), content));
  return { ...carriedAfter(content, day, formWith((from) => from <= day), formWith((from) => from < day)), [day]: null };
}

/** Later amendments keep the paragraphs and documents that they changed. */
function carriedAfter(content: CalendarEvent, day: string, before: Form, after: Form): JsonObject {
  const later: Record<string, JsonObject> = {};
  function carry<T>(name: string, read: (form: Form) => T, merge: (base: T, changed: T, own: T) => T) {
    let [base, changed] = [read(before), read(after)];
    for (const [from, fields] of amendmentsOf(content)) {
      if (from <= day || fields[name] === undefined) continue;
      const own = read(formOf(withFields(content, fields)));
      [base, changed] = [own, merge(base, changed, own)];
      if (!isSame(changed, own)) later[from] = { ...later[from], [name]: changed };
    }
  }
  carry('description', ({ text }) => text, (base, changed, own) => own && mergeText(base, changed, own, (_, amended) => amended));
  carry('fasti:documents', ({ files }) => files, mergeFiles);
  return later;
}

function mergeFiles(base: StoredFile[], changed: StoredFile[], own: StoredFile[]): StoredFile[] {
  return [...new Set([...own, ...changed].map(({ name }) => name))].flatMap((name) => {
    const [old, carried, amended] = [base, changed, own].map((files) => files.find((file) => file.name === name));
    return (old?.sha256 === amended?.sha256 ? carried : amended) ?? [];
  });
}
