// Binds the form to a draft. Every key is a change of the draft, and nothing leaves the browser.

import { updateText } from '@automerge/automerge';
import { automergeSyncPlugin } from '@automerge/automerge-codemirror';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { EditorView, keymap } from '@codemirror/view';
import type { Draft } from './draft';

/** Returns the text editor. Destroy it when the draft ends. */
export function bindForm(form: HTMLFormElement, { handle, origin }: Draft): EditorView {
  const input = (name: string): HTMLInputElement => form.elements.namedItem(name) as HTMLInputElement;
  const path = ['policies', origin.policy, 'terms'];
  const { terms, status } = handle.doc().policies[origin.policy];

  const title = input('title');
  title.value = terms.title;
  title.oninput = () => handle.change((doc) => updateText(doc, [...path, 'title'], title.value));

  for (const name of ['start_date', 'end_date'] as const) {
    const day = input(name);
    day.value = terms[name] ?? '';
    day.oninput = () =>
      handle.change((doc) => {
        const edited: Record<string, unknown> = doc.policies[origin.policy].terms;
        edited[name] = day.value || null;
      });
  }

  const canceled = input('canceled');
  canceled.checked = status === 'cancelled';
  canceled.disabled = status === 'revoked';
  canceled.oninput = () =>
    handle.change((doc) => {
      doc.policies[origin.policy].status = canceled.checked ? 'cancelled' : 'active';
    });

  return new EditorView({
    parent: form.querySelector('#text')!,
    doc: terms.description,
    extensions: [
      automergeSyncPlugin({ handle, path: [...path, 'description'] }),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': 'Text' }),
    ],
  });
}
