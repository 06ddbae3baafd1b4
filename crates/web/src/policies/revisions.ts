// Reopens a rejected or discarded change. It can hold several authors' amendments, so each period is revised by itself.

import { isSame } from '../lib/patch';
import type { CalendarEvent, Policy } from '../lib/types';
import { adoptedOf, amendmentsOf, contentOn } from './amendments';
import { datesOf } from './dates';
import { formOf } from './form';
import { mergeForms } from './merge';
import { draftOf, type Draft } from './proposal';
import { staysIn, suspendedOn, type Stay } from './stays';

export interface Revision {
  /** The amendment's day. Empty for the original terms. */
  day: string;
  /** Absent if the change removed the amendment, or is a stay. */
  draft?: Draft;
  stay?: Stay;
}

/** One draft for each period with changes of its own that the working copy lacks, and each such stay. */
export async function revisionsOf(policy: Policy, declined: CalendarEvent): Promise<Revision[]> {
  const adopted = (adoptedOf(policy) ?? policy).content;
  const { start } = datesOf(adopted);
  const daysOf = (content: CalendarEvent) => amendmentsOf(content).map(([day]) => day).filter((day) => day > start);
  const days = ['', ...new Set([...daysOf(adopted), ...daysOf(declined)])].sort();
  const today = daysOf(policy.content).filter((day) => day <= (policy.terms?.on ?? '')).at(-1) ?? '';
  const forms = days.map((day) => ({ old: formOf(contentOn(adopted, day)), wanted: formOf(contentOn(declined, day)) }));
  const revisions = days.map(async (day, index): Promise<Revision | []> => {
    if (day && !daysOf(declined).includes(day)) return daysOf(policy.content).includes(day) ? { day } : [];
    const [{ old, wanted }, previous] = [forms[index]!, forms[index - 1]];
    // The period inherited the changes to earlier ones.
    const base = previous ? (await mergeForms(previous.old, old, previous.wanted)).form : old;
    if (isSame(base, wanted)) return [];
    const draft = draftOf(policy, day === today ? undefined : day || start);
    const { form, clashes } = await mergeForms(base, wanted, draft.form);
    if (isSame(form, draft.form)) return [];
    // With its own base, saving the draft finds the clash again and shows it.
    const edits = clashes.length > 0 ? { base, form: wanted } : { form };
    return { day, draft: { ...draft, ...edits, isAmendment: day !== '' && !daysOf(policy.content).includes(day) } };
  });
  const stays = staysIn(adopted, declined).filter(({ from, suspended }) => !isSame(suspendedOn(policy.content, from), suspended));
  return [...(await Promise.all(revisions)).flat(), ...stays.map((stay) => ({ day: stay.from, stay }))];
}
