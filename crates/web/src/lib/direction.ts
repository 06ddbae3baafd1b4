// Keeps invisible characters from reordering what a user reads. After U+202E, a browser draws a stored 9001 as 1009.

const CONTROL = /\p{Bidi_Control}/u;
const OVERRIDES = /[\u202d\u202e]/g;
/** A direction mark after a word of its own direction only keeps punctuation with that word, as in "C++" within Hebrew. */
const HARMLESS_MARK_OR_CONTROL = /([\p{sc=Hebr}\p{sc=Arab}](?<=\p{L})[\p{P}\p{S}]*\u200f|\p{sc=Latn}[\p{P}\p{S}]*\u200e)|\p{Bidi_Control}/gu;

/** An override becomes U+FFFD, as in the terminal. Other controls occur in ordinary pasted text, and are left out. */
export const inStoredOrder = (text: string): string => text.replace(OVERRIDES, '\ufffd').replace(HARMLESS_MARK_OR_CONTROL, '$1');

/** Corrects every text on the page before it is drawn, so that no view can forget to. Data and form fields stay as they are. */
export function keepStoredOrder(): void {
  const observer = new MutationObserver((changes) => {
    for (const { type, target, addedNodes } of changes) (type === 'childList' ? addedNodes : [target]).forEach(correct);
    observer.takeRecords();
  });
  observer.observe(document, { subtree: true, childList: true, characterData: true });
}

function correct(node: Node): void {
  if (!CONTROL.test(node.textContent ?? '')) return;
  if (node instanceof Text) node.data = inStoredOrder(node.data);
  else node.childNodes.forEach(correct);
}
