// Connects one text of a draft to an editor plugin for Automerge, such as `automergeSyncPlugin`.
//
// Such a plugin splices at a path from the document's root. That fails for an ID with a slash, and for a string that is stored whole.
// So the plugin gets a small document with only that text, and the draft changes only when the text does.

import { change, type Doc, from, splice } from '@automerge/automerge';
import { difference } from './editing.js';
import type { Observable } from './observable.js';

interface TextDocument {
  text: string;
}

/** The argument of `automergeSyncPlugin`. */
export interface TextBinding {
  path: ['text'];
  handle: {
    isReady(): boolean;
    doc(): Doc<TextDocument>;
    change(edit: (doc: TextDocument) => void): void;
    on(event: 'change', listener: () => void): void;
    off(event: 'change', listener: () => void): void;
  };
}

/** @internal */
export function bindText(draft: Observable, read: () => string, write: (text: string) => void): TextBinding {
  let doc = from({ text: read() });
  const subscriptions = new Map<() => void, () => void>();

  /** Takes over the changes that the app has made directly in the draft. */
  function current(): Doc<TextDocument> {
    if (doc.text === read()) return doc;
    const { start, deleted, inserted } = difference(doc.text, read());
    doc = change(doc, (mirror) => splice(mirror, ['text'], start, deleted, inserted));
    return doc;
  }

  return {
    path: ['text'],
    handle: {
      isReady: () => true,
      doc: current,
      change(edit) {
        doc = change(current(), edit);
        if (doc.text !== read()) write(doc.text);
      },
      on: (_, listener) => void subscriptions.set(listener, draft.subscribe(listener)),
      off: (_, listener) => subscriptions.get(listener)?.(),
    },
  };
}
