// Combines an author's form with the changes that others saved meanwhile. The node merges each field that both changed.

import type { Passage } from '../lib/answers';
import { post } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { isObject, isSame } from '../lib/patch';
import type { JsonObject, PolicyMeeting } from '../lib/types';
import { customFieldsOf, customPayloadOf } from './custom';
import { daysByName, officesOf, type Form } from './form';
import { meetingForm, storedMeeting } from './meeting';

export const SIDES = ['mine', 'theirs'] as const;
export type Side = (typeof SIDES)[number];

export interface Merged<T> {
  /** For each side, the merge in which it wins every clash. */
  variants: [T, T];
  clashes: boolean;
  passages: Passage[];
}

/** A field whose edits do not merge. */
export interface Clash extends Merged<unknown> {
  /** Differs if either result changes again, so that an earlier choice does not apply. */
  key: string;
  field: string;
}

/** `field` has its name in a payload, and the values have their stored form. */
async function mergeField<T>(field: string, base: T, sides: [T, T]): Promise<Merged<T>> {
  const [mine, theirs] = sides;
  if (!isSame(base, mine) && !isSame(base, theirs) && !isSame(mine, theirs)) return post('/v1/merge', { field, base, sides });
  const changed = isSame(base, mine) ? theirs : mine;
  return { variants: [changed, changed], clashes: false, passages: [] };
}

/** `mine` wins each clash that has no entry in `choices`. */
export async function mergeForms(base: Form, mine: Form, theirs: Form, choices: Record<string, Side> = {}): Promise<{ form: Form; clashes: Clash[] }> {
  const clashes: Clash[] = [];

  async function merge(field: string, [old = null, own = null, other = null]: unknown[]): Promise<unknown> {
    if (isObject(own) && isObject(other)) return mergeMembers(field, [isObject(old) ? old : {}, own, other]);
    const merged = await mergeField(field, old, [own, other]);
    if (!merged.clashes) return merged.variants[0];
    const key = JSON.stringify([field, merged.variants]);
    clashes.push({ ...merged, key, field });
    return merged.variants[SIDES.indexOf(choices[key] ?? 'mine')];
  }

  /** The node stores each member of an object as a field of its own. */
  async function mergeMembers(field: string, objects: [old: JsonObject, own: JsonObject, other: JsonObject]) {
    const members: [string, unknown][] = [];
    for (const name of Object.keys({ ...objects[2], ...objects[1] })) {
      members.push([name, await merge(field ? `${field}/${name}` : name, objects.map((object) => (Object.hasOwn(object, name) ? object[name] : null)))]);
    }
    return Object.fromEntries(members.filter(([, value]) => value !== null));
  }

  const term = async <T>(field: string, read: (form: Form) => T) => (await merge(field, [base, mine, theirs].map(read))) as T;
  const text = async (field: string, read: (form: Form) => string) => (await term(field, (form) => read(form) || null)) ?? '';
  /** For a part of the form that is stored in another shape. An unchanged part stays exactly as it is. */
  async function converted<K extends keyof Form, T>(key: K, field: string, store: (form: Form) => T, load: (stored: T) => Form[K]) {
    const stored = await term(field, store);
    return isSame(stored, store(theirs)) ? theirs[key] : load(stored);
  }

  const form: Form = {
    title: await text('title', ({ title }) => title),
    first: await text('start_date', ({ first }) => first),
    last: await text('end_date', ({ last }) => last),
    text: await text('description', ({ text }) => text),
    documents: await term('links', ({ documents }) => documents),
    files: (await term('fasti:documents', ({ files }) => files)) ?? [],
    replaces: await text('fasti:replaces', ({ replaces }) => replaces),
    offices: await converted('offices', 'fasti:offices', officesOf, (offices) => offices ?? null),
    meeting: await converted('meeting', 'fasti:meeting', meetingsOf, (meetings) => meetings && meetingForm(meetings[0]!)),
    deadlines: await converted('deadlines', 'fasti:deadlines', daysByName, (days) => Object.entries(days).map(([name, day]) => ({ name, day }))),
    due: await text('fasti:implement_by', ({ due }) => due),
    custom: await converted('custom', '', ({ custom }) => customPayloadOf(custom), (payload) => customFieldsOf({ 'fasti:policy': { payload } })),
  };
  return { form, clashes };
}

function meetingsOf({ meeting, first }: Form): PolicyMeeting[] | null {
  return meeting && [{ ...storedMeeting(meeting, first), ...(meeting.room && { room: { id: meeting.room, name: directory.roomName(meeting.room) } }) }];
}
