// Binds the form to one policy of a draft. Every key is a change of the draft, and nothing leaves the browser.

import { automergeSyncPlugin } from '@automerge/automerge-codemirror';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { EditorView, keymap } from '@codemirror/view';
import type { Draft, EditablePolicy } from 'fasti-client';

/** Returns the text editor. Destroy it when the draft ends. */
export function bindForm(form: HTMLFormElement, draft: Draft, id: string): EditorView {
  const input = (name: string): HTMLInputElement => form.elements.namedItem(name) as HTMLInputElement;
  const edit = (change: (policy: EditablePolicy) => void): void => draft.change(({ policies }) => change(policies[id]));
  const { terms, status } = draft.policies[id];

  const title = input('title');
  title.value = terms.title;
  title.oninput = () => edit((policy) => (policy.terms.title = title.value));

  const firstDay = input('start_date');
  firstDay.value = terms.start_date;
  firstDay.oninput = () => edit((policy) => (policy.terms.start_date = firstDay.value));

  const lastDay = input('end_date');
  lastDay.value = terms.end_date ?? '';
  lastDay.oninput = () => edit((policy) => (policy.terms.end_date = lastDay.value || null));

  const canceled = input('canceled');
  canceled.checked = status === 'cancelled';
  canceled.disabled = status === 'revoked';
  canceled.oninput = () => edit((policy) => (policy.status = canceled.checked ? 'cancelled' : 'active'));

  return new EditorView({
    parent: form.querySelector('#text')!,
    doc: terms.description,
    extensions: [
      automergeSyncPlugin(draft.bind(id)),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': 'Text' }),
    ],
  });
}
