// Formats the node's effects. The node decides what changed; this file only words it.

import { readableLabel } from '../conflicts/labels';
import type { ChangedParagraph, ChangedTerm, Duty, Effect, Standing } from '../lib/answers';
import { isObject } from '../lib/patch';
import { t } from './texts';
import { atWall, isDay, withReadableDays } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { plainBlocks } from '../wording/blocks';
import { readBlocks } from '../wording/parser.svelte';
import { changedPassages, type Passage } from '../wording/passages';
import type { Piece } from '../wording/pieces';
import { plainWords } from '../wording/words';
import type { Attachment } from './documents';
import { withoutPipes } from './lines';
import { listOf } from './schedule';
import { partsOf as partsOfEvent, partsOfTerm, termName, type Part } from './text';

export interface Difference {
  key: string;
  name: string;
  /** Its offices and days, unless it holds for all. */
  scope?: string;
  passages: Passage[];
}

/** The terms that an approver must read before confirming. */
export interface Unseen {
  changes: Difference[];
  /** A first proposal's whole text. */
  text?: string;
}

interface Value {
  value: string;
  file?: Attachment | undefined;
}

/** A longer value is prose, whose changed words are marked. */
const SHORT_VALUE_CHARS = 120;
/** Stands between the paragraphs that the node quotes from a text. */
const OMISSION = '[...]';

export const requestName = (request: string): string => (isDay(request) ? t.timeline.amendment(atWall(request, true)) : t.timeline.original);

export const effectName = ({ kind, field }: Effect): string => (kind === 'term' ? termName(field) : kind === 'standing' ? t.systems.state : t.signOff.title);

/** `policy` is the ID of the policy on the screen, and `first` its first day. */
export function differencesOf(effects: Effect[], policy: string, first: string): Difference[] {
  return joinLinks(effects).flatMap((effect) => {
    const { kind, field, offices, from, until } = effect;
    const days = until ? (from ? t.policies.days(atWall(from, true), atWall(until, true)) : t.today.until(atWall(until, true))) : from && t.timeline.from(atWall(from, true));
    const scope = [effect.policy !== policy && effect.policy, offices && listOf(offices), kind === 'duty' ? requestName(field) : days].filter(Boolean).join(' · ');
    const [before, after] = [0, 1].map((side) => partsOf(effect, side, from ?? first)) as [Part[], Part[]];
    const marked = markParts(before, after);
    // The node has the last word, even if both values read alike here.
    return (marked.length > 0 ? marked : markParts(wordsOf(effect, 0), wordsOf(effect, 1))).map((difference) => ({ ...difference, scope }));
  });
}

/** Terms that the node has worded itself, as for an approved event that is no policy. */
export function differencesOfTerms(terms: ChangedTerm[]): Difference[] {
  return terms.map(({ label, before, after }) => {
    // A label such as "Text from 2030-01-01" is more than a field's name.
    const readable = readableLabel(label);
    const name = readable === label ? termName(label) : readable;
    // A first proposal has nothing to compare with, and repeats its values instead.
    const isNew = before === after;
    if (/^(Text|description)( |$)/.test(label)) return { ...differenceOfQuotes(isNew ? [] : before.split(OMISSION), after.split(OMISSION)), name };
    if (isNew) return { key: label, name, passages: [unmarked(withReadableDays(after))] };
    return { key: label, name, passages: changedValue({ value: withReadableDays(before) }, { value: withReadableDays(after) }) };
  });
}

/** The node compares only policies, so two versions of any other event are compared here. */
export const differencesOfEvents = (before: CalendarEvent, after: CalendarEvent): Difference[] => markParts(partsOfEvent(before), partsOfEvent(after));

export function differenceOfTexts(before: string, after: string): Difference {
  return { key: 'text', name: t.policies.text, passages: orSpacing(changedPassages(readBlocks(before), readBlocks(after))) };
}

/** For a timeline that has only the changed paragraphs of its texts. */
export function differenceOfParagraphs(paragraphs: ChangedParagraph[]): Difference {
  const quotes = (isAdded: boolean) => paragraphs.filter(({ added }) => added === isAdded).map(({ text }) => text);
  return differenceOfQuotes(quotes(false), quotes(true));
}

function differenceOfQuotes(before: string[], after: string[]): Difference {
  const markdownOf = (quotes: string[]) => quotes.map((quote) => withoutPipes(quote.trim())).join('\n\n');
  return differenceOfTexts(markdownOf(before), markdownOf(after));
}

/** The value is `cancelled` whoever ended the policy. Only the text names an approver's act, as in "…: in force -> revoked". */
function refusalOf({ kind, text }: Effect, side: number): string | undefined {
  if (kind !== 'standing') return undefined;
  const word = text.split(': ').at(-1)?.split(' -> ')[side];
  return word === 'revoked' || word === 'rejected' ? t.policies.stages[word] : undefined;
}

function partsOf(effect: Effect, side: number, first: string): Part[] {
  const { kind, field, values } = effect;
  const refusal = refusalOf(effect, side);
  if (refusal) return [{ key: kind, name: effectName(effect), value: refusal }];
  if (!values) return wordsOf(effect, side);
  if (kind === 'term') return partsOfTerm(field, values[side], first);
  const describeDuty = ({ state, due }: Duty) => `${t.timeline.duties[state]} · ${t.signOff.due(atWall(due, true))}`;
  const value = values[side] === null ? '' : kind === 'standing' ? t.timeline.standings[values[side] as Standing] : describeDuty(values[side] as Duty);
  return [{ key: kind, name: effectName(effect), value }];
}

/** The node's own wording of a value, with a day or a standing as it reads elsewhere. */
function wordsOf(effect: Effect, side: number): Part[] {
  const text = [effect.before, effect.after][side] ?? '';
  const standing = effect.kind === 'standing' ? t.timeline.standings[text.replace(' ', '_').replace('canceled', 'cancelled') as Standing] : undefined;
  return [{ key: effect.field === 'description' ? 'text' : effect.kind, name: effectName(effect), value: standing ?? (isDay(text) ? atWall(text, true) : text) }];
}

/** The node lists each member of a link, but an inline document is read as a whole. */
function joinLinks(effects: Effect[]): Effect[] {
  const joined: Effect[] = [];
  for (const effect of effects) {
    const [, field, member] = /^(Event links\/[^/]+)\/(.+)/.exec(effect.field) ?? [];
    const last = joined.at(-1);
    const others = last?.field === field ? joined.pop()?.values : undefined;
    const values = member && effect.values?.map((value, side) => (value === null ? (others?.[side] ?? null) : { ...(isObject(others?.[side]) && others[side]), [member]: value }));
    joined.push(field && values ? { ...effect, field, values } : effect);
  }
  return joined;
}

function markParts(before: Part[], after: Part[]): Difference[] {
  const [old, now] = [before, after].map((parts) => new Map(parts.map((part) => [part.key, part])));
  return [...new Map([...old!, ...now!])].flatMap(([key, { name }]) => {
    const both = [old!.get(key), now!.get(key)];
    const readAlike = both[0]?.value === both[1]?.value;
    const [was, is] = both.map((part) => (readAlike && part?.exact ? `${part.value} (${part.exact})` : (part?.value ?? ''))) as [string, string];
    const [oldFile, newFile] = both.map((part) => part?.file);
    if (was === is && oldFile?.href === newFile?.href) return [];
    if (key === 'text') return { ...differenceOfTexts(was, is), name };
    if (key === 'title') return { key, name, passages: changedProse(was, is) };
    return { key, name, passages: changedValue({ value: was, file: oldFile }, { value: was === is ? t.documents.replaced(is) : is, file: newFile }) };
  });
}

function changedValue(before: Value, after: Value): Passage[] {
  const isProse = [before, after].every(({ value, file }) => value.length > SHORT_VALUE_CHARS && !file);
  if (isProse) return changedProse(before.value, after.value);

  // Part of a date or an amount would be misleading.
  const removed: Piece = { is: 'removed', words: plainWords(before.value), file: before.file };
  const arrow: Piece = { is: 'same', words: plainWords(' →') };
  const added: Piece = { is: 'added', words: plainWords(` ${after.value || t.policies.unset}`), file: after.file };
  return [{ isValue: true, pieces: before.value ? [removed, arrow, added] : [added] }];
}

const changedProse = (before: string, after: string): Passage[] => orSpacing(changedPassages(plainBlocks(before), plainBlocks(after)));
const orSpacing = (passages: Passage[]): Passage[] => (passages.length > 0 ? passages : [unmarked(t.wording.readsAlike)]);
const unmarked = (text: string): Passage => ({ pieces: [{ is: 'same', words: plainWords(text) }] });
