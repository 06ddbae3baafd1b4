// A policy's custom fields, as a form edits them. Each keeps its JSON type.

import { isObject } from '../lib/patch';
import { t } from '../lib/texts';
import type { CalendarEvent, JsonObject } from '../lib/types';

export interface CustomField {
  name: string;
  kind: 'text' | 'number' | 'boolean' | 'json';
  /** The text itself, or the JSON of any other value. */
  value: string;
  /** Whether the user added it, and so can still choose its name and kind. */
  isNew?: boolean;
}

const RESERVED = /^(policy_id|title|description|start_date|end_date|fasti:.*)$/;

/** The browser would round a larger number. */
const isExact = (value: unknown) => typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER;

export function customFieldsOf(content: CalendarEvent): CustomField[] {
  const payload: unknown = content['fasti:policy']?.payload;
  const editable = Object.entries(isObject(payload) ? payload : {}).filter(([name, value]) => !RESERVED.test(name) && value !== null && isExact(value));
  return editable.map(([name, value]) => {
    if (typeof value === 'string') return { name, kind: 'text', value };
    return { name, kind: typeof value === 'number' ? 'number' : typeof value === 'boolean' ? 'boolean' : 'json', value: JSON.stringify(value, null, 2) };
  });
}

export const nameOf = ({ name, isNew }: CustomField): string => (isNew ? name.trim() : name);

/** Undefined if the text is no value of the field's kind. */
function valueOf({ kind, value }: CustomField): unknown {
  if (kind === 'text') return value;
  try {
    const parsed: unknown = JSON.parse(value);
    return kind !== 'number' || (typeof parsed === 'number' && isExact(parsed)) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

export const customPayloadOf = (fields: CustomField[]): JsonObject => Object.fromEntries(fields.map((field) => [nameOf(field), valueOf(field)]));

/** Empty if the name is valid. */
export function nameProblem(field: CustomField, all: CustomField[]): string {
  return RESERVED.test(nameOf(field)) || all.some((other) => other !== field && nameOf(other) === nameOf(field)) ? t.terms.fieldTaken : '';
}

/** Empty if the value is valid. */
export const valueProblem = (field: CustomField): string => (valueOf(field) !== undefined ? '' : field.kind === 'number' ? t.terms.notNumber : t.terms.notJson);
