// The types of the network's document.

import type { LargeInteger } from './large-integer.js';

/** The client never returns a `bigint`, but a draft accepts one. */
export type Json = null | boolean | number | LargeInteger | bigint | string | Json[] | { [key: string]: Json };

/** A policy's fields, under the names that a publication has. */
export interface Terms {
  title: string;
  /** The policy's text, which can be empty. */
  description: string;
  /** The first day, as `YYYY-MM-DD`. */
  start_date: string;
  end_date?: string | null;
  [field: string]: Json | undefined;
}

/** An adopted policy. */
export interface Policy {
  /** The original terms. `termsOn` applies the amendments. */
  terms: Terms;
  /** The fields that change, by the day from which they apply. `null` clears a field. */
  amendments: Record<string, Record<string, Json>>;
  status: 'active' | 'cancelled' | 'revoked';
  /** Changes with each adopted edit. */
  version: number;
}

/** Policies by ID. They are frozen, and a policy keeps its identity until it changes. */
export type Policies = Readonly<Record<string, Readonly<Policy>>>;

export interface NetworkDocument {
  policies: Record<string, Policy>;
}

/** A policy inside `Draft.change`. */
export type EditablePolicy = Omit<Policy, 'version'>;

/** The document inside `Draft.change`. */
export interface EditableDocument {
  policies: Record<string, EditablePolicy>;
}

/** A field for which concurrent edits have set different values. */
export interface Conflict {
  /** The keys within the policy, such as `['terms', 'budget']`. */
  path: string[];
  shown: Json;
  others: Json[];
}

/** A value that a draft sets. */
export interface Edit {
  policy: string;
  /** The keys within the policy, such as `['terms', 'budget']`. Empty for a new policy. */
  path: string[];
  /** `undefined` if the draft deletes it. */
  value: Json | undefined;
}
