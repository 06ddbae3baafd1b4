// What people can turn off, in their browser.

const setting = (key: string) => ({
  get isOn() {
    return localStorage.getItem(key) !== 'false';
  },
  set isOn(now: boolean) {
    localStorage.setItem(key, String(now));
  },
});

/** Who dictates would set them off by mistake (WCAG 2.1.4). */
export const shortcuts = setting('fasti-shortcuts');

/** Undo buttons disappear after ten seconds. Some users need longer (WCAG 2.2.1). */
export const hidesUndo = setting('fasti-sends');
