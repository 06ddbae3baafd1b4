// Lets a link such as "Change room…" open an event or a policy in its editor. The address names only the item, which opens for reading.

let requested: string | undefined;

export function requestEditor(uid: string): void {
  requested = uid;
}

/** Whether the editor was requested for this event's UID or policy's ID. The request ends with the first item that opens. */
export function takeEditorRequest(uid: string): boolean {
  const isRequested = requested === uid;
  requested = undefined;
  return isRequested;
}
