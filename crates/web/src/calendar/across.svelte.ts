// Dragging across days, in a month or above a week: an event to another day, or over the days of a new one.

import { login } from '../lib/session.svelte';
import { unwall, wall } from '../lib/time';
import { isDraggable, wholeDay, type Actions, type Entry } from './entries';

const dayAt = ({ clientX, clientY }: PointerEvent) =>
  document.elementsFromPoint(clientX, clientY).map((it) => (it as HTMLElement).dataset.day).find((it) => it !== undefined);

export function acrossDays(actions: () => Actions) {
  let dragged = $state<{ entry: Entry | null; from: string; over: string } | null>(null);
  const ends = () => [dragged!.from, dragged!.over].sort() as [string, string];
  let hasDropped = false;
  return {
    /** A finger scrolls. */
    begin(event: PointerEvent, entry: Entry | null) {
      const day = dayAt(event);
      if (day && event.button === 0 && event.pointerType !== 'touch' && (entry ? isDraggable(entry) : login.mayBook)) dragged = { entry, from: day, over: day };
    },
    drag(event: PointerEvent) {
      if (dragged) dragged.over = dayAt(event) ?? dragged.over;
    },
    drop() {
      if (dragged && dragged.over !== dragged.from) {
        const [entry, by] = [$state.snapshot(dragged.entry) as Entry | null, wall(dragged.over) - wall(dragged.from)];
        if (entry) void actions().move(entry, { start: unwall(wall(entry.start) + by), end: unwall(wall(entry.end) + by), isWholeDays: entry.isWholeDays });
        else actions().add({ ...wholeDay(ends()[0]), end: wholeDay(ends()[1]).end });
        hasDropped = true;
        setTimeout(() => (hasDropped = false));
      }
      dragged = null;
    },
    /** The click that ends a drag opens nothing. */
    open: (entry: Entry) => hasDropped || actions().open(entry),
    isOver: (day: string) => dragged !== null && dragged.over !== dragged.from && (dragged.entry ? day === dragged.over : day >= ends()[0] && day <= ends()[1]),
  };
}
