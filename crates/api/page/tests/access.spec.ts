// For everyone: axe finds nothing serious in any view, in both schemes, nor do the rules of pa11y; pictures of them are made at three
// widths to be looked at.

import AxeBuilder from '@axe-core/playwright';
import { readFileSync } from 'node:fs';
import { expect, test, type Page } from '@playwright/test';
import { Office, dayFromToday, nodes } from './office';

const VIEWS = ['today', 'policies', 'policies/YSP-2029', 'rooms', 'report', 'systems', 'network', 'apps', 'start'];
/** What tells that a view has what it shows. */
const SHOWS: Record<string, string> = {
  today: 'Chess',
  policies: 'YSP-2029',
  'policies/YSP-2029': 'of 1 offices',
  rooms: 'Hall',
  systems: 'CRM',
  network: 'this office',
  report: 'YSP-2029',
};
const CALENDARS = ['Month', 'Week', 'Day', 'List'] as const;
const WIDTHS = [360, 800, 1280];
const PICTURES = process.env.FASTI_PAGE_PICTURES ?? '../../../target/page/pictures';

/** What pa11y calls errors. It would bring a browser of its own: so its rules run in ours, where somebody is logged in. */
async function errorsOfPa11y(page: Page): Promise<string[]> {
  await page.evaluate(readFileSync('node_modules/@pa11y/html_codesniffer/build/HTMLCS.js', 'utf8'));
  return page.evaluate(async () => {
    const { HTMLCS } = window as any;
    await new Promise((done, failed) => HTMLCS.process('WCAG2AA', document, done, failed, 'en'));
    // It takes the addresses of views for anchors, and wants a button to send a form whose fields save by themselves.
    const isMeant = ({ code, element }: any) =>
      code.endsWith('NoSuchID') ? element.hash.startsWith('#/') : code.endsWith('H32.2') && element.closest('.panel');
    const errors = HTMLCS.getMessages().filter((it: any) => it.type === HTMLCS.ERROR && !isMeant(it));
    return errors.map((it: any) => `${it.code}: ${it.element.outerHTML?.slice(0, 160)}`);
  });
}

test.beforeAll(async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  await core.post('/v1/publish', {
    type: 'policy_start',
    payload: { policy_id: 'YSP-2028', title: 'Swimming lessons', start_date: dayFromToday(-1), end_date: dayFromToday(1) },
  });
  await core.approve('YSP-2028');
  const at = (hour: string, title: string, calendar: string, more = {}) =>
    core.post('/v1/events', {
      '@type': 'Event', title, start: `${dayFromToday(0)}T${hour}:00:00`, timeZone: 'America/Denver', duration: 'PT1H30M', 'fasti:calendar': calendar, ...more,
    });
  // Something for each view to show: what needs a person, and a system that is down.
  await core.post('/v1/publish', {
    type: 'policy_start',
    payload: { policy_id: 'YSP-2029', title: 'Summer camps', start_date: dayFromToday(0), end_date: dayFromToday(2) },
  });
  await core.approve('YSP-2029');
  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'YSP-2029', title: 'Summer camps for all' } });
  await core.api.post('/v1/resources', { data: { name: 'Hall', capacity: 1 } });
  for (const title of ['Choir', 'Chess']) {
    const event = { '@type': 'Event', title, start: `${dayFromToday(0)}T13:00:00`, timeZone: 'America/Denver', duration: 'PT1H', 'fasti:calendar': 'hall' };
    await core.api.post('/v1/bookings', { data: { resource: 'Hall', event } });
  }
  await core.api.post('/v1/subscriptions', { data: { name: 'CRM', callback_url: 'http://127.0.0.1:9/', start: 'beginning' } });
  await at('08', 'Gym opens', 'sports');
  await at('11', 'Budget talk', 'finance', { status: 'tentative' });
  await at('15', 'Called off', 'sports', { status: 'cancelled' });
  await core.close();
});

for (const colorScheme of ['light', 'dark'] as const) {
  for (const width of WIDTHS) {
    test(`every view at ${width} pixels, ${colorScheme}`, async ({ browser }) => {
      const size = { width, height: width < 500 ? 740 : 800 };
      const core = await Office.open(browser, nodes()[0]!, { colorScheme, viewport: size });
      const { page } = core;
      // Colors don't depend on the width, and what is there at all differs between the narrowest and the widest.
      const asksAxe = width === 1280 || (width === 360 && colorScheme === 'light');
      // It looks at every element of every view; how fast the page is, speed.spec.ts says.
      if (asksAxe) test.setTimeout(240_000);
      const look = async (name: string) => {
        if (asksAxe) {
          const found = await new AxeBuilder({ page }).analyze();
          const serious = found.violations.filter((it) => it.impact === 'serious' || it.impact === 'critical');
          const told = serious.map((it) => `${name}: ${it.id}: ${it.nodes.map((node) => node.target.join(' ')).join('; ')}`);
          expect.soft(told).toEqual([]);
        }
        if (width === 1280 && colorScheme === 'light') expect.soft(await errorsOfPa11y(page), name).toEqual([]);
        // Nothing is wider than the window: what is wide scrolls in itself.
        const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        expect.soft(overflow, `${name} is wider than the window`).toBeLessThanOrEqual(0);
        await page.screenshot({ path: `${PICTURES}/${name.replace('/', '-')}-${colorScheme}-${width}.png` });
      };
      await page.goto('/');
      await page.getByLabel('App password').waitFor();
      await look('login');
      await core.logIn();
      // Whoever runs a network of one office is shown around first.
      await expect(page.getByRole('heading', { name: 'Welcome to Core' })).toBeVisible();
      for (const view of VIEWS) {
        await core.go(view);
        await expect(page.locator('main')).toContainText(SHOWS[view] ?? '');
        await look(view);
      }
      for (const view of CALENDARS) {
        await core.calendar(view);
        await expect(page.locator('[data-entry]').first()).toBeAttached();
        await look(`calendar-${view.toLowerCase()}`);
      }
      await core.event('Chess').first().click();
      await expect(core.panel).toContainText('taken');
      await look('event');
      await page.getByRole('button', { name: 'Close' }).click();
      await page.getByRole('button', { name: 'More…' }).click();
      await core.panel.getByLabel('Title').fill('Something new');
      await look('new-event');
      await core.panel.getByRole('button', { name: 'Find a time' }).click();
      await expect(page.getByRole('dialog')).toContainText('Hall');
      await look('find-a-time');
      await page.keyboard.press('Escape');
      await core.close();
    });
  }
}
