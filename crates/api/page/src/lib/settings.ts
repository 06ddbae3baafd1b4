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

/** What is held is sent after ten seconds, which some need to hear of it (WCAG 2.2.1). */
export const sendsByItself = setting('fasti-sends');
