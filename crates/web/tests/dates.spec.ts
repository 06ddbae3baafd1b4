// Every view shows or counts each policy date that the API has, and speaks of the reader's office and time.

import { expect, test, type Locator } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

const SCREENS = { desktop: { width: 1280, height: 800 }, phone: { width: 360, height: 700 } };
const VIEWS = ['Month', 'Week', 'Day', 'List'] as const;
const ITEMS = '.flag, [data-entry]';
let core: Office;

test.setTimeout(400_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

const publish = (policy_id: string, fields: object) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, ...fields } });
const numbers = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

/** Starts policies that end in the same year, so that no other test has them in force. */
async function startPolicies(day: string, count: number, fields = {}) {
  const year = day.slice(0, 4);
  for (const number of numbers(count)) await publish(`G${year}-${number}`, { title: `Gifts ${number}`, start_date: day, end_date: `${year}-12-01`, ...fields });
}

/** Gives a day this many items of every kind. */
async function crowd(day: string, count: number) {
  const year = day.slice(0, 4);
  await startPolicies(day, count, { 'fasti:implement_by': day, 'fasti:deadlines': { Training: day } });
  for (const number of numbers(count)) {
    await publish(`T${year}-${number}`, { title: `Travel ${number}`, start_date: `${year}-01-01`, end_date: day, 'fasti:amendments': { [day]: { limit: 2 } } });
  }
  const events = numbers(count).flatMap((number) => [
    { '@type': 'Event', title: `Fair ${number}`, start: `${day}T00:00:00`, duration: 'P1D', showWithoutTime: true },
    { '@type': 'Event', title: `Interview ${number}`, start: `${day}T09:00:00`, duration: 'PT1H', timeZone: 'America/Denver' },
  ]);
  await core.post('/v1/events', events);
}

/** The number of a day's items, according to the API. */
async function countOn(day: string): Promise<number> {
  const { spans, sign_offs: signOffs = [] } = await core.get(`/v1/policy-spans?from=${day}&to=${day}`);
  const edges = spans.filter(({ from, until }: { from: string; until: string }) => from === day || until === day);
  const { occurrences } = await core.get(`/v1/events?expand=true&version=effective&from=${day}&to=${day}&zone=America/Denver&limit=10000`);
  const others = occurrences.filter(({ uid }: { uid: string }) => !uid.startsWith('policy-') && !uid.includes('-sign-off-'));
  return edges.length + signOffs.length + others.length;
}

/** Counts the elements that a user can scroll to and select. One that is cut off or covered does not count. */
const countReachable = (items: Locator) =>
  items.evaluateAll((all) => {
    const isReachable = (item: Element) => {
      item.scrollIntoView({ block: 'center' });
      const { x, y, width, height } = item.getBoundingClientRect();
      for (let parent = item.parentElement; parent; parent = parent.parentElement) {
        if (parent.scrollTop > 0 && getComputedStyle(parent).overflowY === 'hidden') return false;
      }
      return width >= 10 && item.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    };
    return all.filter(isReachable).length;
  });

const moreIn = (view: Locator) => view.getByText(/^\+\d+ more$/);

/** The items that a view shows, and those that it says it leaves out. */
async function accountedFor(view: Locator, items = ITEMS): Promise<number> {
  const omitted = (await moreIn(view).allTextContents()).map((text) => parseInt(text));
  return (await countReachable(view.locator(items))) + omitted.reduce((sum, count) => sum + count, 0);
}

async function onPaper(check: () => Promise<void>) {
  await core.page.emulateMedia({ media: 'print' });
  await core.page.evaluate(() => dispatchEvent(new Event('beforeprint')));
  await check();
  await core.page.evaluate(() => dispatchEvent(new Event('afterprint')));
  await core.page.emulateMedia({ media: 'screen' });
}

/** Each view accounts for all of a day's items, and leads to one that shows them all. */
async function expectCalendars(day: string, expected: number) {
  const { page, shown } = core;
  expect(await countOn(day)).toBe(expected);
  for (const [screen, size] of Object.entries(SCREENS)) {
    await page.setViewportSize(size);
    for (const view of VIEWS) {
      await core.calendar(view, day);
      await expect.poll(() => accountedFor(shown), `${view} on a ${screen}`).toBe(expected);
      await expect(shown.getByText('No events')).toHaveCount(0);

      while ((await moreIn(shown).count()) > 0) {
        const address = page.url();
        await moreIn(shown).click();
        await expect(page).not.toHaveURL(address);
        await expect.poll(() => accountedFor(shown), `the rest of ${view} on a ${screen}`).toBe(expected);
      }
    }
  }

  await page.setViewportSize(SCREENS.desktop);
  for (const view of VIEWS) {
    await core.calendar(view, day);
    await onPaper(async () => {
      await expect.poll(() => countReachable(shown.locator('.agenda').locator(ITEMS)), `${view}’s list on paper`).toBe(expected);
      if (view !== 'List') await expect.poll(() => accountedFor(shown.locator('.month, .hours')), `${view} on paper`).toBe(expected);
    });
  }
}

test('five policies that start on one day are all in the calendar, before any event', async () => {
  const day = '2081-04-16';
  await startPolicies(day, 5);
  await expectCalendars(day, 5);

  await core.post('/v1/events', { '@type': 'Event', title: 'A fair', start: `${day}T00:00:00`, duration: 'P1D', showWithoutTime: true });
  await core.calendar('Week', day);
  await expect(core.shown.locator(ITEMS)).toHaveText(numbers(4).map((number) => `Gifts ${number} starts`));
  await expect(moreIn(core.shown)).toHaveText('+2 more');
  await look(core.page, 'dates-week', true);
});

test('users open on Today, and read their own office’s policies', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  const days = { start_date: dayFromToday(-9), end_date: dayFromToday(400) };
  await publish('SNOW', { title: 'Snow days', ...days, 'fasti:offices': ['Core'], 'fasti:implement_by': dayFromToday(-2), 'fasti:deadlines': { Salt: dayFromToday(3) } });
  await publish('DESK', { title: 'Clean desk', ...days, 'fasti:amendments': { [dayFromToday(20)]: { description: 'Lock the drawers.' } } });
  await publish('BIKE', { title: 'Bicycles', ...days, start_date: dayFromToday(10) });
  const sam = await denver.user('Sam', 'staff');
  const { page } = sam;
  await expect(page.getByRole('region', { name: 'In force at Denver' }).getByRole('link')).toHaveText(['Clean desk']);
  const dates = page.getByRole('region', { name: 'Policy dates' }).getByRole('link');
  await expect(dates).toHaveText(['Bicycles starts', 'Amended: Clean desk']);
  await look(page, 'dates-today', true);
  await dates.last().click();
  await expect(page.locator('.prose')).toHaveText('Lock the drawers.');

  await sam.go('policies');
  const status = (title: string) => page.getByRole('row', { name: title }).locator('[data-column=status]');
  await expect(status('Snow days')).toHaveText(/^Not applicable\s+Published\s+In force: Core\s+Sign-off overdue: Core$/);
  await expect(status('Clean desk')).toHaveText(/^In force/);
  await page.getByRole('button', { name: '1 In force' }).click();
  await expect(page.getByRole('rowheader')).toHaveText(['Clean desk']);

  await page.setViewportSize(SCREENS.phone);
  expect((await page.getByRole('table').boundingBox())!.y).toBeLessThan(SCREENS.phone.height / 4);
  await sam.button('Filters').click();
  await page.getByRole('combobox', { name: 'Office' }).selectOption('Core');
  await expect(status('Snow days')).toHaveText(/^In force\s+Published\s+Sign-off overdue$/);

  // An empty calendar says whose it is.
  await core.post('/v1/events', { '@type': 'Event', title: 'Board', start: '2090-03-01T09:00:00' });
  await sam.calendar('List', '2090-03-01');
  await sam.shown.getByRole('button', { name: 'Show all events' }).click();
  await expect(sam.event('Board')).toBeVisible();
  await Promise.all([sam.close(), denver.close()]);
});

test('an author’s requests are on Today until they are decided', { tag: '@slow' }, async () => {
  await publish('OTHER', { start_date: '2091-01-01', 'fasti:review': 'proposal' });
  const ana = await core.user('Ana');
  const data = { type: 'policy_start', payload: { policy_id: 'OWN', title: 'Remote work', start_date: '2091-01-01', 'fasti:review': 'proposal' } };
  const response = await ana.page.request.post('/v1/publish', { data, headers: { 'sec-fetch-site': 'same-origin' } });
  expect(response.ok(), await response.text()).toBe(true);
  const requests = ana.page.getByRole('region', { name: 'Your requests for approval' });
  await expect(requests.getByRole('link')).toHaveText(['Remote work']);
  await look(ana.page, 'dates-requests', true);
  await core.approve('OWN');
  await expect(requests).toBeHidden();
  await ana.close();
});

test('a sign-off names its hour where its day ends early', async () => {
  const setZone = (time_zone: string) => core.api.patch('/v1/policy-settings', { data: { time_zone } });
  await setZone('Asia/Tokyo');
  // Neither zone has daylight saving time. Tokyo's midnight is 8 AM in Phoenix, and 1 AM of the next day in Brisbane.
  const due = dayFromToday(3);
  const date = new Date(due).toLocaleDateString('en-US', { dateStyle: 'medium', timeZone: 'UTC' });
  await publish('AID', { title: 'First aid', start_date: dayFromToday(60), end_date: dayFromToday(90), 'fasti:implement_by': due });

  for (const [name, timezoneId, hour] of [['Phil', 'America/Phoenix', '8:00 AM MST'], ['Bree', 'Australia/Brisbane', '']] as const) {
    const user = await core.user(name, 'approver', { timezoneId });
    const moment = hour ? `${date}, ${hour}` : date;
    const request = user.page.getByRole('article', { name: 'First aid' });
    await expect(request).toContainText(`by ${moment}.`);
    await expect(user.page.locator('.flag', { hasText: 'First aid' })).toHaveText(`Sign-off due: First aid${hour && ` (${hour})`}`);
    await request.getByRole('link').click();
    await expect(user.page.getByRole('heading', { name: 'Sign off by' })).toHaveText(`Sign off by ${moment}`);
    await user.go('policies/AID');
    await expect(user.page.locator('.callout')).toContainText(`by ${moment}.`);
    await expect(user.page.locator('.days')).toContainText('Policy days begin at midnight (Japan Standard Time)');
    await user.close();
  }
  await setZone('UTC');
});

// These come last, because they fill the list of policies.
for (const [count, day] of [[1, '2082-04-15'], [5, '2083-04-14'], [40, '2084-04-12']] as const) {
  test(`every view accounts for ${count} of each kind of item on a day`, { tag: '@slow' }, async () => {
    const { page } = core;
    await crowd(day, count);
    // Starts, sign-offs, deadlines, amendments and ends.
    const dates = 5 * count;
    await expectCalendars(day, dates + 2 * count);
    for (const view of VIEWS) {
      await core.calendar(view, day);
      await look(page, `dates-${count}-${view}`, count === 5);
    }

    await page.clock.setFixedTime(`${day}T08:00:00-06:00`);
    const inForce = (await core.get(`/v1/policy-spans?from=${day}&to=${day}`)).total;
    expect(inForce).toBe(2 * count);
    const region = (name: string) => page.getByRole('region', { name });
    for (const size of Object.values(SCREENS)) {
      await page.setViewportSize(size);
      await core.go('today');
      await page.reload();
      await expect.poll(() => accountedFor(region('In force at Core'), 'a:not(.more)')).toBe(inForce);
      await expect.poll(() => accountedFor(region('Upcoming'))).toBe(2 * count);
      await expect.poll(() => accountedFor(region('Policy dates'))).toBe(dates);
      await expect.poll(() => accountedFor(region('Needs your attention'), '.need')).toBe((await core.get('/v1/duties')).duties.length);
      await onPaper(() => expect.poll(() => countReachable(region('Policy dates').locator(ITEMS))).toBe(dates));
      if (count > 1) await moreIn(region('Policy dates')).click();
      await expect.poll(() => countReachable(region('Policy dates').locator(ITEMS))).toBe(dates);
    }

    const rows = { list: '.policy-list tbody th a', compliance: '.matrix tbody th a', timeline: '.timeline li a' };
    for (const [tab, selector] of Object.entries(rows)) {
      await core.go(`${tab}/${day}/current`);
      await expect(page.getByText(`${inForce} policies as of`)).toBeVisible();
      for (const size of Object.values(SCREENS)) {
        await page.setViewportSize(size);
        await expect.poll(() => countReachable(page.locator(selector)), tab).toBe(Math.min(inForce, 50));
        await expect(page.getByText('Page 1 of 2')).toHaveCount(inForce > 50 ? 1 : 0);
      }
      await onPaper(() => expect.poll(() => countReachable(page.locator(selector)), `${tab} on paper`).toBe(inForce));
    }
  });
}

test('a day has more policy dates than one page of the API', { tag: '@slow' }, async () => {
  await startPolicies('2085-04-18', 120);
  await expectCalendars('2085-04-18', 120);
});

test('an event of several days is counted on each day that leaves it out', { tag: '@slow' }, async () => {
  await startPolicies('2086-04-17', 4);
  const fair = (title: string, start: string, duration: string) => ({ '@type': 'Event', title, start: `${start}T00:00:00`, duration, showWithoutTime: true });
  await core.post('/v1/events', [fair('Long fair', '2086-04-16', 'P3D'), fair('Short fair', '2086-04-17', 'P1D')]);
  await core.calendar('Week', '2086-04-17');
  await expect(core.shown.locator('.flag')).toHaveCount(4);
  await expect(moreIn(core.shown)).toHaveText(['+1 more', '+2 more', '+1 more']);
});
