// Turns changes into the differences that a reader sees, with the removed and added words marked.
//
// For a policy, the node decides what changed, and lists it as effects. Versions of other events are compared here.
//
// 1. The old and the new version become `Part`s: named values as a reader sees them, such as the title or the schedule.
// 2. Each part that changed becomes a `Difference`.
// 3. That has a `Passage` for each changed value, paragraph or table, whose `Piece`s are runs of kept, removed or added words.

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

/** The position of the old or the new value in an effect's `values`. */
type Version = typeof BEFORE | typeof AFTER;
const BEFORE = 0;
const AFTER = 1;

/** A longer value is prose, whose changed words are marked. */
const SHORT_VALUE_CHARS = 120;
/** Stands between the paragraphs that the node quotes from a text. */
const OMISSION = '[...]';

export const requestName = (request: string): string => (isDay(request) ? t.timeline.amendment(atWall(request, true)) : t.timeline.original);

export function effectName({ kind, field }: Effect): string {
  if (kind === 'term') return termName(field);
  return kind === 'standing' ? t.systems.state : t.signOff.title;
}

/** `policy` is the ID of the policy on the screen, and `first` its first day. */
export function differencesOf(effects: Effect[], policy: string, first: string): Difference[] {
  return joinLinks(effects).flatMap((effect) => {
    const scope = scopeOf(effect, policy);
    const day = effect.from ?? first;
    const marked = markParts(partsOf(effect, BEFORE, day), partsOf(effect, AFTER, day));
    // The node found a change, so if both values read alike here, its own wording shows it.
    const differences = marked.length > 0 ? marked : markParts(wordsOf(effect, BEFORE), wordsOf(effect, AFTER));
    return differences.map((difference) => ({ ...difference, scope }));
  });
}

/** Where and when an effect holds. It names its policy unless that is the one on the screen. */
function scopeOf(effect: Effect, shownPolicy: string): string {
  const { kind, field, offices, policy } = effect;
  const when = kind === 'duty' ? requestName(field) : daysOf(effect);
  return [policy !== shownPolicy && policy, offices && listOf(offices), when].filter(Boolean).join(' · ');
}

function daysOf({ from, until }: Effect): string {
  if (from && until) return t.policies.days(atWall(from, true), atWall(until, true));
  if (until) return t.today.until(atWall(until, true));
  return from ? t.timeline.from(atWall(from, true)) : '';
}

/** Terms that the node has worded itself, as for an approved event that is no policy. */
export function differencesOfTerms(terms: ChangedTerm[]): Difference[] {
  return terms.map(({ label, field, from, until, before, after }) => {
    // A label such as "Text from 2030-01-01" is more than a field's name.
    const name = field && !from && !until ? termName(field) : withReadableDays(label);
    // A first proposal has nothing to compare with, and repeats its values instead.
    const isNew = before === after;
    if (field === 'description') return { ...differenceOfQuotes(isNew ? [] : before.split(OMISSION), after.split(OMISSION)), name };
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

/** Whether an effect cancels its policy, by anyone's act. */
export const isCancellation = ({ codes }: Effect): boolean => ['cancelled', 'revoked', 'rejected'].includes(codes?.[AFTER] ?? '');

/** Empty while the policy does not exist. */
function standingName(code: string | null | undefined): string {
  if (code === 'revoked' || code === 'rejected') return t.policies.stages[code];
  return code ? t.timeline.standings[code as Standing] : '';
}

function partsOf(effect: Effect, version: Version, first: string): Part[] {
  const { kind, field, values } = effect;
  const onlyPart = (value: string): Part[] => [{ key: kind, name: effectName(effect), value }];

  if (kind === 'standing') return onlyPart(standingName(effect.codes?.[version]));
  if (!values) return wordsOf(effect, version);

  const value = values[version];
  if (kind === 'term') return partsOfTerm(field, value, first);
  if (value === null) return onlyPart('');
  const { state, due } = value as Duty;
  return onlyPart(`${t.timeline.duties[state]} · ${t.signOff.due(atWall(due, true))}`);
}

/** The node's own wording of a value, with a day as it reads elsewhere. */
function wordsOf(effect: Effect, version: Version): Part[] {
  const text = [effect.before, effect.after][version] ?? '';
  const value = isDay(text) ? atWall(text, true) : text;
  return [{ key: effect.field === 'description' ? 'text' : effect.kind, name: effectName(effect), value }];
}

/**
 * The node lists each member of a link, but an inline document is read as a whole. So consecutive effects on
 * `Event links/1/href` and `Event links/1/title` become one on `Event links/1`, whose values have both members.
 */
function joinLinks(effects: Effect[]): Effect[] {
  const joined: Effect[] = [];
  for (const effect of effects) {
    const [, field, member] = /^(Event links\/[^/]+)\/(.+)/.exec(effect.field) ?? [];
    const last = joined.at(-1);
    const earlierMembers = last?.field === field ? joined.pop()?.values : undefined;
    const values = member && effect.values?.map((value, version) => withMember(earlierMembers?.[version], member, value));
    joined.push(field && values ? { ...effect, field, values } : effect);
  }
  return joined;
}

/** A null `value` means that this version of the link lacks the member. */
function withMember(link: unknown, member: string, value: unknown): unknown {
  if (value === null) return link ?? null;
  return { ...(isObject(link) && link), [member]: value };
}

/** A difference for each part that was changed, added or removed. */
function markParts(before: Part[], after: Part[]): Difference[] {
  const [old, now] = [before, after].map((parts) => new Map(parts.map((part) => [part.key, part])));
  return [...new Map([...old!, ...now!])].flatMap(([key, { name }]) => {
    const both = [old!.get(key), now!.get(key)];
    // Two zones can both read "Mountain Time". Only then does the reader also get the `exact` value, here the zone's ID.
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
