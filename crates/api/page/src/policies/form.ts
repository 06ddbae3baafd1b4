// What people write of a policy, and what that changes of it.

import { dayAfter, duration, wall } from '../lib/time';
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
    // The event takes place on the days that its publisher says.
    ...((form.first !== before.first || form.last !== before.last) && {
      start: `${form.first}T00:00:00`,
      duration: duration(wall(dayAfter(form.last || form.first)) - wall(form.first), true),
      'fasti:policy': { start: form.first, end: form.last || null },
    }),
  };
}
