// Lets a link such as "Change room…" open an event in its editor. The address names only the event, which opens for reading.

let requested: string | undefined;

export function requestEditor(uid: string): void {
  requested = uid;
}

/** Whether the editor was requested for this event. The request ends with the first event that opens. */
export function takeEditorRequest(uid: string): boolean {
  const isRequested = requested === uid;
  requested = undefined;
  return isRequested;
}
