// What people write of a policy, and what that changes of it.

import type { CalendarEvent, JsonObject } from '../lib/types';
import { datesOf, textOf } from './text';

export interface Form {
  title: string;
  first: string;
  last: string;
  text: string;
}

export function formOf(content: CalendarEvent): Form {
  const { start, end } = datesOf(content);
  return { title: content.title ?? '', first: start, last: end, text: textOf(content) };
}

export function changes(form: Form, before: Form): JsonObject {
  return {
    ...(form.title !== before.title && { title: form.title.trim() }),
    ...(form.text !== before.text && { description: form.text }),
    // The node derives the event's start, duration and recurrence end from the days.
    ...((form.first !== before.first || form.last !== before.last) && {
      'fasti:policy': { start: form.first, end: form.last || null },
    }),
  };
}
