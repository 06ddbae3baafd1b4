// Binds a text area to a policy's text: each key is a change, and each update keeps the caret in its place.

import { getCursor, getCursorPosition, splice } from '@automerge/automerge';
import type { DocHandle } from '@automerge/automerge-repo';
import type { Calendar } from './replica';

const FIELD = 'description';

/** Returns the function to call after each change of the document. The handle changes when the document is replaced. */
export function bindText(area: HTMLTextAreaElement, policy: string, handle: () => DocHandle<Calendar>): () => void {
  const path = ['policies', policy, 'terms', FIELD];
  const read = (doc: Calendar): unknown => doc.policies[policy]?.terms[FIELD];
  /** The version that the area shows. */
  let shown = handle().doc();
  area.value = String(read(shown) ?? '');

  area.oninput = () => {
    handle().change((doc) => {
      const [old, text] = [read(doc), area.value];
      if (typeof old !== 'string') {
        doc.policies[policy].terms[FIELD] = text;
        return;
      }
      // `updateText` works too, but only the caret tells which of two equal characters is the new one.
      const [before, after] = [[...old], [...text]];
      const afterCaret = [...text.slice(area.selectionEnd)].length;
      for (let kept = 0; kept < afterCaret && before.at(-1) === after.at(-1); kept++) [before, after].forEach((all) => all.pop());
      let start = 0;
      while (start < before.length && before[start] === after[start]) start++;
      splice(doc, path, before.slice(0, start).join('').length, before.slice(start).join('').length, after.slice(start).join(''));
    });
  };

  /** A position stays behind the character that precedes it. */
  const moved = (position: number, doc: Calendar): number => {
    try {
      const last = [...area.value.slice(0, position)].at(-1);
      return last ? getCursorPosition(doc, path, getCursor(shown, path, position - last.length, 'before')) + last.length : 0;
    } catch {
      // The text was replaced as a whole.
      return position;
    }
  };

  return () => {
    const doc = handle().doc();
    const text = String(read(doc) ?? '');
    if (text !== area.value) {
      const [start, end] = [area.selectionStart, area.selectionEnd].map((position) => moved(position, doc));
      area.value = text;
      area.setSelectionRange(start, end);
    }
    shown = doc;
  };
}
