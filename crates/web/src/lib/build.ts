// What the node's build includes.

/** Whether it has mail, calendar sync, the CalDAV server and file imports. A node without them marks the page that it serves. */
export const hasAddOns = !document.querySelector('meta[name="fasti-add-ons"][content="none"]');
