// For everyone: axe finds nothing against WCAG 2.2 AA in any view, in both schemes, nor do the rules of pa11y. Pictures of every view are
// saved if FASTI_PAGE_PICTURES names a directory: at three widths, and with empty, full and failing data.

import { expect, test, type Browser } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

/** Still to come, at whatever hour this runs. */
const DAY = dayFromToday(1);
const VIEWS = ['today', 'policies', 'policies/YSP-2029', `rooms/${DAY}`, 'report', 'systems', 'offices', 'network', 'apps', 'start'];
/** What tells that a view has what it shows. */
const SHOWS: Record<string, string> = {
  today: 'Chess',
  policies: 'YSP-2029',
  'policies/YSP-2029': 'of 1 offices',
  [`rooms/${DAY}`]: 'Hall',
  systems: 'CRM',
  offices: 'This office',
  network: 'This office',
  report: 'YSP-2029',
};
/** And what it says without. */
const EMPTY = {
  today: 'all caught up',
  'calendar/list': 'No events',
  'calendar/week': '9 AM',
  'calendar/month': '15',
  policies: 'No policies yet',
  rooms: 'No rooms yet',
  report: 'No policy',
  systems: 'No integrations',
};
const CALENDARS = ['Month', 'Week', 'Day', 'List'] as const;

// It looks at every element of every view; how fast the page is, speed.spec.ts says.
test.setTimeout(400_000);
test.use({ trace: 'off' });

const open = (browser: Browser) => Office.open(browser, nodes()[0]!);

test('every view of a new office says that there is nothing yet', async ({ browser }) => {
  const core = await open(browser);
  await core.logIn();
  for (const [view, says] of Object.entries(EMPTY)) {
    await core.go(view);
    await expect(core.page.locator('main')).toContainText(says);
    await look(core.page, `empty-${view}`);
  }
  await core.close();
});

test('every view says so when its node fails, and not that there is nothing', async ({ browser }) => {
  const core = await open(browser);
  const json = { type: 'urn:fasti:problem:storage', detail: '' };
  await core.page.route(/\/v1\/(?!session|stream)/, (route) => route.fulfill({ status: 500, json }));
  await core.logIn();
  for (const view of [...Object.keys(EMPTY), 'policies/YSP-2029', 'offices', 'network']) {
    await core.go(view);
    await expect(core.page.getByRole('alert').first()).toContainText('disk');
    await expect(core.page.locator('.empty')).toHaveCount(0);
    await look(core.page, `failing-${view}`, view === 'today');
  }
  await core.close();
});

const TERMS = {
  'fasti:offices': ['Core'],
  'fasti:meeting': { title: 'Camp briefing', time: '09:30', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR,SA,SU' },
  'fasti:deadlines': { 'Applications due': dayFromToday(2) },
  'fasti:implement_by': dayFromToday(-2),
};

async function fill(core: Office) {
  await core.post('/v1/publish', {
    type: 'policy_start',
    payload: { policy_id: 'YSP-2028', title: 'Swimming lessons', start_date: dayFromToday(-1), end_date: dayFromToday(1) },
  });
  await core.approve('YSP-2028');
  const at = (hour: string, title: string, calendar: string, more = {}) =>
    core.post('/v1/events', {
      '@type': 'Event', title, start: `${DAY}T${hour}:00:00`, timeZone: 'America/Denver', duration: 'PT1H30M', 'fasti:calendar': calendar, ...more,
    });
  // Something for each view to show: what needs a person, and a system that is down.
  await core.post('/v1/publish', {
    type: 'policy_start',
    payload: { policy_id: 'YSP-2029', title: 'Summer camps', start_date: dayFromToday(0), end_date: dayFromToday(2), ...TERMS },
  });
  await core.approve('YSP-2029');
  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'YSP-2029', title: 'Winter camps' } });
  await core.post('/v1/policies/YSP-2029/reject', { reason: 'The budget covers only the summer.' });
  await core.post('/v1/policies/YSP-2028/sign-off', { note: 'Lifeguards are trained.' });
  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'YSP-2029', title: 'Summer camps for all', 'fasti:meeting': { ...TERMS['fasti:meeting'], rule: 'FREQ=WEEKLY;BYDAY=MO' } } });
  await core.api.post('/v1/resources', { data: { name: 'Hall', capacity: 1 } });
  for (const title of ['Choir', 'Chess']) {
    const event = { '@type': 'Event', title, start: `${DAY}T13:00:00`, timeZone: 'America/Denver', duration: 'PT1H', 'fasti:calendar': 'hall' };
    await core.api.post(`/v1/bookings?confirm=${title === 'Chess'}`, { data: { resource: 'Hall', event } });
  }
  await core.api.post('/v1/subscriptions', { data: { name: 'CRM', callback_url: process.env.FASTI_CLOSED_ORIGIN, kind: 'webhook', start: 'beginning' } });
  await at('08', 'Gym opens', 'sports');
  await at('11', 'Budget talk', 'finance', { status: 'tentative' });
  await at('15', 'Called off', 'sports', { status: 'cancelled' });
  // People may choose any colour.
  await core.api.patch('/v1/calendars/sports', { data: { color: '#000000' } });
  await core.api.patch('/v1/calendars/finance', { data: { color: '#ffffff' } });
}

test('every view of a busy office meets the rules', async ({ browser }) => {
  const core = await open(browser);
  const { page } = core;
  await fill(core);
  const check = (name: string) => look(page, `full-${name}`, true);
  await page.goto('/');
  await page.getByLabel('Password', { exact: true }).waitFor();
  await check('login');
  await core.logIn();
  // Whoever runs a network of one office is shown around first.
  await expect(page.getByRole('heading', { name: 'Welcome to Core' })).toBeVisible();
  for (const view of VIEWS) {
    await core.go(view);
    await expect(page.locator('main')).toContainText(SHOWS[view] ?? '');
    if (view === 'policies/YSP-2029') await expect(page.getByRole('link', { name: 'Review and sign off' })).toBeVisible();
    await check(view);
  }
  await core.review('YSP-2029');
  await check('review');
  await page.getByRole('button', { name: 'Reject…' }).click();
  await check('reject');
  await page.keyboard.press('Escape');
  await core.go('policies/YSP-2029');
  await page.getByRole('button', { name: 'Change', exact: true }).click();
  await expect(page.getByLabel('Name of deadline 1')).toHaveValue('Applications due');
  await check('policy-form');
  await page.getByRole('button', { name: 'Cancel' }).click();
  for (const view of CALENDARS) {
    await core.calendar(view, DAY);
    await expect(core.event('Gym opens')).toBeAttached();
    await check(`calendar-${view.toLowerCase()}`);
  }
  // What its colour and its mark say is said in words as well.
  await expect(core.event('Chess')).toContainText('Hall is unavailable · hall');
  await core.event('Chess').click();
  await expect(core.panel).toContainText('unavailable');
  await check('event-card');
  await core.panel.getByRole('button', { name: 'Edit' }).click();
  await check('event');
  await page.getByRole('button', { name: 'Close' }).click();
  await page.getByRole('button', { name: 'New event' }).click();
  await core.panel.getByLabel('Title').fill('Something new');
  await check('new-event');
  await core.panel.getByRole('button', { name: 'Find a time' }).click();
  await expect(page.getByRole('dialog')).toContainText('Hall');
  await check('find-a-time');
  await core.close();
});

test('the focused element is never covered on a phone', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!, { viewport: { width: 320, height: 600 } });
  const { page } = core;
  await core.logIn();
  const walk = async () => {
    for (let stop = 0; stop < 45; stop++) {
      await page.keyboard.press('Tab');
      const covered = await page.evaluate(() => {
        const it = document.activeElement!;
        const { x, y, width, height } = it.getClientRects()[0]!;
        const isSeen = [0.1, 0.5, 0.9].some((part) => it.contains(document.elementFromPoint(x + width * part, y + height * part)));
        return isSeen || it === document.body ? null : it.outerHTML.slice(0, 120);
      });
      expect(covered).toBeNull();
    }
  };
  await core.go('start');
  await walk();
  await core.calendar('List', DAY);
  await core.event('Chess').click();
  await walk();
  await core.panel.getByRole('button', { name: 'Edit' }).click();
  await walk();
  await core.close();
});

test('borders have enough contrast on every background', async ({ browser }) => {
  const core = await open(browser);
  await core.logIn();
  const luminance = (name: string) =>
    core.page.evaluate((name) => {
      document.head.style.color = `var(--${name})`;
      const parts = getComputedStyle(document.head).color.match(/\d+/g)!.map((it) => ((Number(it) / 255 + 0.055) / 1.055) ** 2.4);
      return 0.2126 * parts[0]! + 0.7152 * parts[1]! + 0.0722 * parts[2]! + 0.05;
    }, name);
  for (const colorScheme of ['dark', 'light'] as const) {
    await core.page.emulateMedia({ colorScheme });
    for (const edge of ['edge', 'accent']) {
      for (const ground of ['bg', 'panel', 'note-bg']) {
        const ratio = (await luminance(edge)) / (await luminance(ground));
        expect(Math.max(ratio, 1 / ratio), `${edge} on ${ground}, ${colorScheme}`).toBeGreaterThanOrEqual(3);
      }
    }
  }
  await core.close();
});

test('Undo and confirmations can wait for users who need more time', async ({ browser }) => {
  const core = await open(browser);
  const { page } = core;
  await page.clock.install();
  await core.logIn();
  await core.expireNotices();
  await core.go('systems');
  await page.keyboard.press('?');
  await page.getByLabel('after ten seconds').uncheck();
  await page.keyboard.press('Escape');
  await core.button('Pause').click();
  await core.notice('CRM is paused').waitFor();
  await core.button('Remove').click();
  await page.clock.fastForward(60_000);
  await core.choose('Cancel');
  await core.undo('CRM is paused');
  expect((await core.get('/v1/subscriptions')).subscriptions).toHaveLength(1);

  await core.calendar('Day', DAY);
  await core.add('Patience at 6pm');
  await page.clock.fastForward(60_000);
  await core.undo('“Patience” was added');
  await expect(core.event('Patience')).toBeHidden();
  await core.close();
});
