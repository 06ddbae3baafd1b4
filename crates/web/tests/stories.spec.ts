// What people do with the page, told across two offices.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@playwright/test';
import { Office, at, dayFromToday, event, nodes, slow } from './office';

let core: Office;
let denver: Office;

test.beforeEach(async ({ browser }) => {
  const [first, second] = nodes();
  core = await Office.open(browser, first!);
  denver = await Office.open(browser, second!);
  await core.logIn();
  await denver.logIn();
  // In Firefox the window in front has the keyboard, as it has for people.
  await core.page.bringToFront();
});

test.afterEach(async () => {
  await core.cut();
  await core.close();
  await denver.close();
});

/** Each office changes an event while they are cut off from each other. */
async function apart(uid: string, atCore: object, atDenver: object) {
  await expect.poll(async () => (await denver.api.get(`/v1/events/${uid}`)).status(), { timeout: 40_000 }).toBe(200);
  await core.cut(denver);
  await core.patch(uid, atCore);
  await denver.patch(uid, atDenver);
  await core.cut();
}

test('an event is added with quick add, dragged and resized at one office, seen at the other, and undone', async () => {
  await core.api.patch('/v1/calendars/team', { data: { title: 'Team' } });
  await core.calendar('Week');
  await denver.calendar('Week');
  await core.page.getByLabel('Color of Team').waitFor({ state: 'attached' });
  await core.add('Standup today 9-10 #team');
  await expect(core.event('Standup')).toContainText('9:00');
  await expect(denver.event('Standup')).toContainText('9:00');
  // It has the same colour there, as that comes from the calendar's name.
  const colour = (office: Office) => office.event('Standup').evaluate((it) => getComputedStyle(it).backgroundColor);
  await expect(async () => expect(await colour(core)).toBe(await colour(denver))).toPass({ timeout: 15_000 });
  // Days stand below their heads, though beside them is a scrollbar.
  const left = (part: string) => core.shown.locator(part).last().evaluate((it) => it.getBoundingClientRect().left);
  expect(await left('.column')).toBeCloseTo(await left('.head'), 0);

  const box = (await core.event('Standup').boundingBox())!;
  const { mouse } = core.page;
  await mouse.move(box.x + box.width / 2, box.y + 10);
  await mouse.down();
  await mouse.move(box.x + box.width / 2, box.y + 10 + 32, { steps: 4 });
  await mouse.move(box.x + box.width / 2, box.y + 10 + 128, { steps: 8 });
  await mouse.up();
  await expect(core.event('Standup')).toContainText('11:00');
  await expect(denver.event('Standup')).toContainText('11:00');
  const moved = (await core.event('Standup').boundingBox())!;
  await mouse.move(moved.x + 20, moved.y + moved.height - 3);
  await mouse.down();
  await mouse.move(moved.x + 20, moved.y + moved.height + 29, { steps: 4 });
  await mouse.up();
  await expect(denver.event('Standup')).toHaveAccessibleName(/11:00.AM – 12:30/);
  await expect(core.notice('“Standup” was updated.')).toBeVisible();
  await core.page.keyboard.press('Control+z');
  await expect(denver.event('Standup')).toHaveAccessibleName(/11:00.AM – 12:00/);
  // Undo covers only the last act.
  await core.page.keyboard.press('Control+z');
  await expect(core.notice('Nothing to undo.')).toBeVisible();
  await expect(core.event('Standup')).toContainText('11:00');
});

test('one line says what it has understood', { tag: '@slow' }, async () => {
  await core.calendar('Week');
  for (const [line, ...chips] of [
    ['Yoga every Tue and Thu 10-11 starting Jan 2, 2036 until Feb 28', 'Yoga', 'Thu, Jan 3, 10:00 AM – 11:00 AM', 'Weekly', 'Tue, Thu', 'Repeat until Thu, Feb 28'],
    ['Mail every weekday 8am from 1/5/2036', 'Mail', 'Mon, Jan 7, 8:00 AM – 9:00 AM', 'Weekly', 'Mon, Tue, Wed, Thu, Fri'],
    ['Budget review Mon 9–10 weekly', 'Budget review', /^Mon, .* 9:00.AM – 10:00/, 'Weekly'],
    ['Rent every 3 months on 2036-02-01', 'Rent', 'Fri, Feb 1', 'Every 3 months'],
    ['Conference Jan 26-28', 'Conference', /Jan 26 – .* Jan 28$/],
    ['Vacation Dec 28 to Jan 3', 'Vacation', /Dec 28 – .* Jan 3$/],
    ['Offsite Mon-Wed', 'Offsite', /^Mon.* – Wed/],
    ['Talk to Ann 9-10 Jan 5', 'Talk to Ann', /Jan 5, 9:00.AM – 10:00/],
    ['Call Tue 5 Jan 9-10', 'Call', /Jan 5, 9:00.AM – 10:00/],
  ] as [string, ...(string | RegExp)[]][]) {
    await core.page.getByLabel('Add an event').fill(line);
    await expect(core.page.locator('.chips button')).toHaveText([...chips, 'More options']);
  }
  await core.page.getByRole('button', { name: 'More options' }).click();
  await expect(core.panel.getByLabel('Title')).toHaveValue('Call');
});

test('an event of several days is drawn in a month, dragged in a week, and given hours', { tag: '@slow' }, async () => {
  const { page, panel } = core;
  const drag = async (from: string, to: string) => {
    for (const [day, then] of [[from, 'down'], [to, 'up']] as const) {
      const { x, y, width, height } = (await core.shown.locator(`[data-day="${day}"]`).first().boundingBox())!;
      await page.mouse.move(x + width - 10, y + Math.min(height / 2, 12), { steps: 3 });
      await page.mouse[then]();
    }
  };
  await core.calendar('Month', '2020-01-07');
  await drag('2020-01-06', '2020-01-08');
  await core.enter('Title', 'Fair');
  await core.calendar('Week', '2020-01-07');
  await expect(core.event('Fair')).toBeVisible();
  await drag('2020-01-07', '2020-01-08');
  await expect(page.getByText('“Fair” was moved.')).toBeVisible();
  await core.edit(core.event('Fair'));
  await panel.getByLabel('All day').uncheck();
  await core.save();
  await expect.poll(async () => (await core.get('/v1/search?words=fair&version=working')).events).toMatchObject([{ event: { start: '2020-01-07T09:00:00', duration: 'PT49H' } }]);
});

test('every task works with the keyboard alone', async () => {
  const { page } = core;
  await core.go('today');
  await page.keyboard.press('n');
  await expect(page.getByLabel('Add an event')).toBeFocused();
  await page.keyboard.type('Keys tomorrow 14:00 for 2h');
  await page.keyboard.press('Enter');
  await expect(page.getByText('“Keys” was added.')).toBeVisible();
  await core.calendar('Day', dayFromToday(1));
  await core.event('Keys').focus();
  await page.keyboard.press('Enter');
  await expect(core.panel).toBeFocused();
  await page.keyboard.press('e');
  await expect(core.panel.getByLabel('End time')).toHaveValue('16:00');
  await core.panel.getByLabel('Start time').fill('15:00');
  // The end goes along.
  await expect(core.panel.getByLabel('End time')).toHaveValue('17:00');
  await core.panel.getByLabel('Start time').press('Enter');
  await expect(core.event('Keys')).toContainText('3:00 –');
  await page.keyboard.press('Escape');
  await expect(core.panel).toBeHidden();
  await expect(core.event('Keys')).toBeFocused();
  await page.keyboard.press('Enter');
  await page.keyboard.press('Delete');
  await expect(core.event('Keys')).toBeHidden();
  await expect(page.locator('.stage')).toBeFocused();
  await page.keyboard.press('Control+z');
  await expect(core.event('Keys')).toContainText('3:00 –');
  await page.keyboard.press('?');
  await expect(page.getByRole('dialog', { name: 'Keyboard shortcuts' })).toBeVisible();
  await page.keyboard.press('Escape');
  await page.keyboard.press('m');
  await expect(page).toHaveURL(/calendar\/month/);
  // Who dictates turns them off.
  await page.keyboard.press('?');
  await page.getByLabel('Use single-key shortcuts').press('Space');
  await page.keyboard.press('Escape');
  await page.keyboard.press('w');
  expect(await page.evaluate(() => location.hash)).toContain('month');
});

test('an address leads to what it shows: reloading and going back as well', async () => {
  await core.post('/v1/events', event('Far away', 40, '10:00', { uid: 'far' }));
  const { page } = core;
  await core.calendar('Week', dayFromToday(40));
  await core.event('Far away').click();
  await expect(core.panel.getByRole('heading')).toHaveText('Far away');
  await page.reload();
  await expect(core.panel.getByRole('heading')).toHaveText('Far away');
  await page.getByRole('button', { name: 'Close' }).click();
  await page.getByRole('button', { name: 'Next', exact: true }).click();
  await expect(core.event('Far away')).toBeHidden();
  await page.goBack();
  await expect(core.event('Far away')).toBeVisible();
});

test('one of a series is changed, then this and all that follow, then one is deleted and comes back', async () => {
  const { page } = core;
  await core.post('/v1/events', event('Series', 0, '09:00', { uid: 'series', recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'daily', count: 5 }] }));
  await core.calendar('List');
  const series = core.event('Series');
  await expect(series).toHaveCount(5);
  await core.edit(series.first());
  await core.panel.getByLabel('Start time').fill('08:00');
  await core.panel.getByLabel('Start time').press('Enter');
  await expect(series.first()).toContainText('8:00');
  await expect(series.nth(1)).toContainText('9:00');

  await core.edit(series.nth(2));
  await core.panel.getByLabel('This and following events').check();
  await core.panel.getByLabel('Title').fill('Series, anew');
  await core.panel.getByLabel('Title').press('Enter');
  await expect(core.event('Series, anew')).toHaveCount(3);
  await expect(series).toHaveCount(5);

  await core.edit(core.event('Series, anew').nth(1));
  await core.panel.getByRole('button', { name: 'Delete' }).click();
  await expect(core.event('Series, anew')).toHaveCount(2);
  await page.getByText('“Series, anew” was deleted.').getByRole('button', { name: 'Undo' }).click();
  await expect(core.event('Series, anew')).toHaveCount(3);
});

test('a series on some weekdays, every other week', { tag: '@slow' }, async () => {
  await core.calendar('Week');
  await core.page.getByRole('button', { name: 'New event' }).click();
  const { panel } = core;
  await panel.getByLabel('Title').fill('Patrol');
  // The default is the next hour, which could fill a time that a later test expects to be free.
  await panel.getByLabel('Start time').fill('05:00');
  await panel.getByLabel('Repeat', { exact: true }).selectOption('weekly');
  // With keys, as some drivers fill in numbers behind what is there.
  await panel.getByRole('spinbutton', { name: 'Every' }).press('ArrowUp');
  const free = panel.getByRole('group', { name: 'Repeat on' }).locator('button:not([disabled])');
  await free.first().click();
  await panel.getByRole('button', { name: 'Save', exact: true }).click();
  await expect(core.page.getByText('“Patrol” was added.')).toBeVisible();
  const { events } = await core.get('/v1/search?words=patrol&version=working');
  const [rule] = events[0].event.recurrenceRules;
  expect([rule.frequency, rule.interval, rule.byDay.length]).toEqual(['weekly', 2, 2]);
});

test('an event is deleted at one office and gone at the other, and can be brought back', { tag: '@slow' }, async () => {
  await core.post('/v1/events', event('Call <b onclick=alert(1)>off</b>', 0, '19:00', { uid: 'off' }));
  await core.calendar('List');
  await denver.calendar('List');
  // What others write is text, and never markup.
  await expect(denver.event('Call <b onclick=alert(1)>off</b>')).toBeVisible();
  await core.event('off</b>').click();
  await core.panel.getByRole('button', { name: 'Delete' }).click();
  await expect(core.event('off</b>')).toBeHidden();
  await expect(denver.event('off</b>')).toBeHidden();
  await denver.page.getByLabel('Deleted events').check();
  await denver.event('off</b>').click();
  await denver.panel.getByRole('button', { name: 'Restore' }).click();
  await expect(core.event('off</b>')).toBeVisible();
});

test('concurrent changes keep typed input, and only the same field prompts', async () => {
  await core.post('/v1/events', event('Contested', 0, '16:00', { uid: 'contested' }));
  await core.calendar('Week');
  await core.edit(core.event('Contested'));
  const { panel } = core;
  const title = panel.getByLabel('Title');
  await title.fill('Contested, by Core');
  const patch = (data: object) => core.api.patch('/v1/events/contested', { data });
  expect((await patch({ description: 'Bring the plans' })).ok()).toBe(true);
  await title.press('Enter');
  await expect(panel).toContainText('Bring the plans');
  await expect(core.notice('“Contested, by Core” was updated.')).toBeVisible();
  expect((await core.get('/v1/events/contested')).title).toBe('Contested, by Core');

  await core.edit();
  await title.fill('Mine');
  expect((await patch({ title: 'Theirs' })).ok()).toBe(true);
  await title.press('Enter');
  await expect(panel.getByRole('alert')).toContainText('Theirs');
  await expect(title).toHaveValue('Mine');
  await panel.getByRole('button', { name: 'Keep mine' }).click();
  await expect.poll(async () => (await core.get('/v1/events/contested')).title).toBe('Mine');
});

test('typed input survives session expiry, a lost connection and a reload', { tag: '@slow' }, async () => {
  await core.post('/v1/events', event('Kept', 0, '17:00', { uid: 'kept' }));
  await core.calendar('Week');
  await core.edit(core.event('Kept'));
  const { page, panel } = core;
  const context = page.context();
  await page.evaluate(async () => void (await navigator.serviceWorker.ready));
  await context.setOffline(true);
  await expect(page.getByText('You’re offline.')).toBeVisible();
  await expect(core.event('Kept')).toBeVisible();
  await panel.getByLabel('Description').pressSequentially('Typed without a connection');
  await core.save();
  await expect(panel.getByRole('alert')).toBeVisible();
  await context.setOffline(false);
  await expect.poll(async () => (await core.get('/v1/events/kept')).description, { timeout: 20_000 }).toBe('Typed without a connection');

  // A draft, and a session that ends.
  await page.getByRole('button', { name: 'New event' }).click();
  await panel.getByLabel('Title').fill('Half of an idea');
  await page.reload();
  await expect(panel.getByLabel('Title')).toHaveValue('Half of an idea');
  await context.clearCookies();
  const again = page.locator('main.alone', { hasText: 'session has expired' });
  await panel.getByRole('button', { name: 'Save', exact: true }).dispatchEvent('click');
  await expect(again).toBeVisible();
  await again.getByText('Administrator sign-in').click();
  await again.getByLabel('Token').fill(core.node.token);
  await again.getByRole('button', { name: 'Sign in as administrator' }).click();
  await expect(again).toBeHidden();
  await expect(page.getByText('“Half of an idea” was added.')).toBeVisible();
});

test('a field conflict from a partition is resolved at either office', async () => {
  await core.post('/v1/events', event('Retreat', 0, '12:00', { uid: 'split' }));
  await core.calendar('Week');
  await denver.calendar('Week');
  await expect(denver.event('Retreat')).toBeVisible();
  await core.cut(denver);
  for (const [office, title] of [[core, 'Retreat in Rome'], [denver, 'Retreat in Paris']] as const) {
    await office.edit(office.event('Retreat'));
    await office.panel.getByLabel('Title').fill(title);
    await office.panel.getByLabel('Title').press('Enter');
    // The calendar shows an edit before the node has it.
    await expect(office.notice(`“${title}” was updated.`)).toBeVisible();
    await expect(office.event(title)).toBeVisible();
  }
  await core.cut();
  for (const office of [core, denver]) {
    await expect(office.page.getByRole('link', { name: /^Today 1/ })).toBeVisible({ timeout: 40_000 });
    await expect(office.page).toHaveTitle(/^\(1\)/);
    await office.go('today');
  }
  const need = denver.page.getByRole('article', { name: /Retreat/ });
  await expect(need).toContainText('has conflicting titles');
  await expect(need.locator('mark')).toHaveText(['Paris', 'Rome']);
  await need.getByRole('group').filter({ hasText: /Paris/ }).getByRole('button').click();
  for (const office of [core, denver]) await expect(office.page.getByText('You’re all caught up.')).toBeVisible();
  await core.calendar('Week');
  await expect(core.event('Retreat in Paris')).toBeVisible();
});

test('whoever wants it is told by the browser what needs them while they look elsewhere', async () => {
  await denver.page.addInitScript(() => {
    const told: string[] = [];
    const Notification = class {
      static permission = 'granted';
      static requestPermission = () => Promise.resolve('granted');
      constructor(text: string) {
        told.push(text);
      }
    };
    Object.assign(window, { told, Notification });
  });
  await core.post('/v1/events', event('Outing', 0, '12:00', { uid: 'outing' }));
  await denver.page.reload();
  await denver.go('today');
  await denver.page.getByLabel('Show desktop notifications').check();
  await denver.page.evaluate(() => Object.defineProperty(document, 'visibilityState', { get: () => 'hidden' }));
  await expect(denver.page.getByText('You’re all caught up.')).toBeVisible();
  await apart('outing', { title: 'Outing by bus' }, { title: 'Outing by train' });
  await expect.poll(() => denver.page.evaluate(() => (window as any).told), { timeout: 40_000 }).toEqual([expect.stringContaining('has conflicting titles')]);
  await denver.page.getByRole('article', { name: /Outing/ }).getByRole('group').filter({ hasText: /train/ }).getByRole('button').click();
  await expect(denver.page.getByText('Resolved')).toBeVisible();
});

test('a series is moved at one office and one of it at another: it takes place once, where somebody says', { tag: '@slow' }, async () => {
  const weekly = [{ '@type': 'RecurrenceRule', frequency: 'weekly' }];
  await core.post('/v1/events', event('Choir', 1, '09:00', { uid: 'choir', recurrenceRules: weekly }));
  await apart('choir', { start: at(1, '10:00') }, { recurrenceOverrides: { [at(8, '09:00')]: { start: at(8, '14:00') } } });
  await denver.go('today');
  const need = denver.page.getByRole('article', { name: /Choir/ });
  await expect(need).toContainText('while Core moved the series', { timeout: 40_000 });
  await denver.calendar('Day', dayFromToday(8));
  await expect(denver.event('Choir')).toHaveCount(1);
  await expect(denver.event('Choir')).toContainText('10:00 –');
  await denver.go('today');
  await need.getByRole('group').filter({ hasText: /2:00/ }).getByRole('button', { name: 'Keep this version' }).click();
  await expect(denver.page.getByText('You’re all caught up.')).toBeVisible();
  await core.calendar('Day', dayFromToday(8));
  await expect(core.event('Choir')).toHaveCount(1);
  await expect(core.event('Choir')).toContainText('2:00 –');
});

test('an event that one office moves while another makes it longer asks with both whole times', { tag: '@slow' }, async () => {
  await core.post('/v1/events', event('Review', 2, '09:00', { uid: 'review' }));
  await apart('review', { start: at(2, '14:00') }, { duration: 'PT2H' });
  await core.go('today');
  const need = core.page.getByRole('article', { name: 'Review' });
  await expect(need.getByRole('group', { name: 'Core', exact: true })).toContainText(/2:00.–.3:00.PM M[SD]T/, { timeout: 40_000 });
  await need.getByRole('group', { name: 'Denver' }).filter({ hasText: /9:00.–.11:00.AM/ }).getByRole('button').click();
  await denver.calendar('Day', dayFromToday(2));
  await expect(denver.event('Review')).toHaveAccessibleName(/9:00 – 11:00.AM/);
});

test('room availability is shown before saving; a time is found, and the room changed', async () => {
  const { page } = core;
  await core.go('rooms');
  await expect(page.getByText('No rooms yet')).toBeVisible();
  await page.getByRole('button', { name: 'New room…' }).click();
  await page.getByLabel('Name').fill('Room 1');
  await page.getByRole('dialog').getByRole('button', { name: 'Add' }).click();
  await expect(page.getByRole('group', { name: 'Room 1' })).toBeVisible();
  await core.post('/v1/resources', { name: 'Attic' });
  await core.post('/v1/bookings', { resource: 'Room 1', event: event('Board', 1, '13:00') });

  await denver.calendar('Day', dayFromToday(1));
  await denver.page.getByRole('button', { name: 'New event' }).click();
  await denver.panel.getByLabel('Title').fill('Interview');
  await denver.panel.getByLabel('Start date', { exact: true }).fill(dayFromToday(1));
  await denver.panel.getByLabel('Start time').fill('13:00');
  const room = denver.panel.getByLabel('Room');
  await expect(room.getByRole('option').nth(1)).toHaveText('Attic — available');
  await expect(room.getByRole('option').nth(2)).toContainText('booked by Core until 2:00');
  await room.selectOption({ index: 2 });
  await expect(denver.panel.getByRole('status').first()).toContainText('available at 2:00');
  await denver.panel.getByRole('button', { name: 'Find a time' }).click();
  await expect(denver.page.getByRole('group', { name: 'Core' }).getByText('Board')).toBeVisible();
  await expect(denver.page.getByRole('button', { name: /^Core is free from 2:00/ })).toBeVisible();
  await denver.page.getByRole('button', { name: /^Book Room 1 \(Core\), free 2:00/ }).click();
  await expect(denver.panel.getByLabel('Start time')).toHaveValue('14:00');
  await denver.panel.getByRole('button', { name: 'Save', exact: true }).click();
  await expect(denver.event('Interview')).toContainText('Room 1');

  await denver.edit(denver.event('Interview'));
  await room.selectOption({ label: 'Attic — available' });
  await denver.save();
  const booked = async () => (await core.get('/v1/bookings?state=settled')).bookings.filter((it: any) => it.title === 'Interview').map((it: any) => it.resource_name);
  await expect.poll(booked).toEqual(['Attic']);

  // The room that it leaves is taken at the new time, which needs no question.
  await core.post('/v1/bookings', { resource: 'Attic', event: event('Audit', 1, '16:00') });
  await expect(denver.event('Audit')).toBeVisible();
  await denver.edit(denver.event('Interview'));
  await denver.panel.getByLabel('Start time').fill('16:00');
  await room.selectOption({ label: 'Room 1 — available' });
  await denver.save();
  await expect.poll(booked).toEqual(['Room 1']);

  await core.calendar('Week');
  await core.add('Tea every other Friday at noon in a free room');
  const { event: tea } = (await core.get('/v1/search?words=tea&version=working')).events[0];
  expect(tea).toMatchObject({ title: 'Tea', recurrenceRules: [{ frequency: 'weekly', interval: 2 }] });
  expect(tea.start).toContain('T12:00');
  await expect.poll(async () => (await core.get('/v1/bookings')).bookings.some((it: any) => it.title === 'Tea')).toBe(true);
});

test('a room that two offices book while they are cut off: who lost it is told, and has other times', async () => {
  await core.post('/v1/resources', { name: 'Hall' });
  await expect.poll(async () => (await denver.get('/v1/resources')).resources.some((it: any) => it.name === 'Hall')).toBe(true);
  await core.cut(denver);
  await core.post('/v1/bookings', { resource: 'Hall', event: event('Concert', 1, '10:00') });
  await denver.post('/v1/bookings', { resource: 'Hall', event: event('Chess', 1, '10:00') });
  await core.cut();
  await denver.go('today');
  const need = denver.page.getByRole('article', { name: 'Chess' });
  await expect(need).toContainText('“Concert” (Core) has Hall', { timeout: 40_000 });
  // It is no matter of Core's.
  await core.go('today');
  await expect(core.page.getByText('1 item waiting on others')).toBeVisible();
  await need.getByRole('group').filter({ hasText: /11:00.AM.–/ }).getByRole('button').click();
  await expect(need).toBeHidden();
  await denver.calendar('Day', dayFromToday(1));
  await expect(denver.event('Chess')).toHaveAccessibleName(/11:00.AM –/);
});

test('events stay in sight however many policies run, and a day says how many more it has', { tag: '@slow' }, async () => {
  for (const number of [1, 2, 3, 4, 5]) {
    await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: `LONG-${number}`, title: `Long ${number}`, start_date: dayFromToday(-60), end_date: dayFromToday(120) } });
    await core.approve(`LONG-${number}`);
  }
  const [count, day] = [12, 70];
  for (let hour = 0; hour < count; hour++) await core.post('/v1/events', event(`Visit ${hour}`, day, `${String(7 + hour).padStart(2, '0')}:00`));
  await core.calendar('Month', dayFromToday(day));
  await expect(core.event('Visit 0')).toBeVisible();
  await expect(core.shown.getByText('Long 1')).toBeHidden();
  const more = core.shown.getByRole('button', { name: /^\+\d+ more/ });
  const named = new Date(`${dayFromToday(day)}T12:00:00Z`).toLocaleDateString('en-US', { month: 'short', day: 'numeric' });
  const shown = core.shown.locator(`[data-entry][aria-label*="${named}"]`);
  const { occurrences } = await core.get(`/v1/events?expand=true&from=${dayFromToday(day)}&to=${dayFromToday(day)}&zone=America/Denver`);
  const all = occurrences.filter((it: any) => !it.uid.startsWith('policy-')).length;
  expect(all).toBeGreaterThanOrEqual(count);
  // The number of rows that fit changes until the layout has settled.
  await expect(async () => expect(await more.innerText()).toBe(`+${all - (await shown.count())} more`)).toPass({ timeout: 15_000 });
  await more.click();
  await expect(core.event('Visit 11')).toBeAttached();
});

test('a policy is published with its text, read by its approver, signed, changed and signed again', { tag: '@slow' }, async ({ browser }) => {
  const { page } = denver;
  await denver.go('policies');
  await page.getByRole('button', { name: 'New policy' }).click();
  await page.getByLabel('Number').fill('YSP-2027');
  await page.getByLabel('Title').fill('Youth sports');
  await page.getByLabel('Effective date').fill(dayFromToday(0));
  await page.getByLabel('End date').fill(dayFromToday(3));
  await page.getByLabel('Text').fill('Half of the equipment is paid.');
  await page.getByRole('button', { name: 'Publish' }).click();
  await denver.choose('Publish now');
  await expect(page.locator('.document article')).toContainText('Half of the equipment is paid.');
  await denver.more('Request approval');
  await denver.notice('Approval was requested').waitFor();
  await denver.review('YSP-2027');
  // Denver is no approver: it isn't offered to sign, and learns for whom this waits.
  await expect(page.getByText('Waiting for an approver at Core')).toBeVisible();
  await expect(page.getByRole('button', { name: 'Approve', exact: true })).toBeHidden();

  const kim = await Office.open(browser, core.node);
  await kim.page.goto('/');
  await kim.logInAs('Kim', 'approver');
  await kim.page.getByRole('link', { name: /^Today/ }).click();
  const need = kim.page.getByRole('article', { name: 'Youth sports' });
  await expect(need).toContainText('Denver requested your approval');
  await need.getByRole('link', { name: 'Review' }).click();
  await expect(kim.page.locator('.document article')).toContainText('Half of the equipment is paid.');
  await kim.approveShown();
  await expect(page.getByText(/✓ Kim \(Core\) approved it/)).toBeVisible();
  await expect(page.getByText('2 of 2 offices')).toBeVisible();

  await page.getByRole('button', { name: 'Change', exact: true }).click();
  await page.getByLabel('Text').fill('Two thirds of the equipment is paid.');
  await denver.asCorrection();
  await page.getByRole('button', { name: 'Save and request approval' }).click();
  const changes = kim.page.getByRole('region', { name: 'Changes', exact: true });
  await expect(changes.locator('del')).toContainText(['Half']);
  await expect(changes.locator('ins')).toContainText(['Two']);
  await kim.page.getByRole('button', { name: 'I’ve reviewed the update' }).click();
  await kim.approveShown();
  await expect(changes).toBeHidden();

  // A change that isn't wanted goes, and the policy stays.
  await expect.poll(() => denver.get('/v1/policies/YSP-2027')).toMatchObject({ state: 'approved', changed: false });
  await denver.patch('policy-YSP-2027', { description: 'Nothing is paid.' });
  await expect(changes).toContainText('Nothing');
  await denver.go('policies/YSP-2027');
  await page.getByText('A change by Denver awaits approval.').waitFor();
  await expect(page.locator('.document .text')).toHaveText('Two thirds of the equipment is paid.');
  await denver.review('YSP-2027');
  await expect(page.locator('.changes')).toContainText('Nothing');
  await page.getByRole('button', { name: 'Withdraw' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Withdraw' }).click();
  await expect(changes).toBeHidden();
  await expect(kim.page.getByText(/✓ Kim \(Core\) approved it/)).toBeVisible();
  await kim.close();

  await core.go('report');
  await expect(core.page.getByRole('article', { name: /Youth sports/ })).toContainText('Two thirds of the equipment is paid.');
});

test('events and policies are found from anywhere', async () => {
  await core.post('/v1/events', event('Bridge inspection', 60, '10:00', { description: 'with the harbour master' }));
  const { page } = core;
  await core.go('today');
  await page.keyboard.press('/');
  await page.keyboard.type('harbour in-spection');
  await page.getByRole('link', { name: /Bridge inspection/ }).click();
  await expect(core.panel.getByRole('heading')).toHaveText('Bridge inspection');

  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'PIER', title: 'Piers', start_date: dayFromToday(300), description: 'No ferries at night.' } });
  const recurrenceOverrides = { [at(301, '10:00')]: { title: 'Counting ferries' } };
  await core.post('/v1/events', event('Counting', 300, '10:00', { recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'daily', count: 3 }], recurrenceOverrides }));
  await page.keyboard.press('/');
  await page.keyboard.type('ferries');
  await expect(page.getByRole('link', { name: /^Piers/ })).toBeVisible();
  await page.getByRole('link', { name: /^Counting ferries/ }).click();
  await expect(core.panel.getByRole('heading')).toHaveText('Counting ferries');
});

test('the UI uses the browser’s language', async ({ browser }) => {
  for (const [locale, words, invite, line] of [
    ['de-DE', 'Zu erledigen', 'Amt einladen', 'Yoga jeden Dienstag und Donnerstag um 10 bis 28. Februar'],
    ['es-ES', 'Requiere su atención', 'Invitar a una oficina', 'Yoga cada martes y jueves a las 10 hasta el 28 de febrero'],
    ['fr-FR', 'À traiter', 'Inviter un bureau', 'Yoga chaque mardi et jeudi à 10h jusqu’au 28 février'],
  ] as const) {
    const office = await Office.open(browser, core.node, { locale });
    const { path } = await core.post('/v1/session/link', {});
    await office.page.goto(path as string);
    await expect(office.page.getByRole('heading', { name: words })).toBeVisible();
    await office.calendar('Week', '2027-01-06');
    await expect(office.shown.locator('.head').first()).toHaveText(/^(Mo|lun)\.? 4$/);
    await office.page.locator('.quick input').fill(line);
    await expect(office.page.locator('.chips button')).toContainText([/^Yoga$/, '10:00 – 11:00', /^(Di|mar)\.?, (Do|jue|jeu)/, /28\.? f/i]);
    await office.go('start');
    await expect(office.page.getByRole('heading', { name: invite })).toBeVisible();
    await office.close();
  }
});

test('a system that was down is delivered to again when somebody asks for it', async () => {
  let isDown = true;
  const taken: string[] = [];
  const system: Server = createServer((request, response) => {
    let body = '';
    request.on('data', (part: Buffer) => (body += part.toString()));
    request.on('end', () => {
      response.statusCode = isDown ? 500 : 200;
      if (!isDown) taken.push(JSON.parse(body).data?.uid as string);
      response.end(isDown ? 'down' : '');
    });
  });
  await new Promise<void>((done) => system.listen(0, '127.0.0.1', done));
  try {
    const { page } = core;
    await core.go('systems');
    await page.getByRole('button', { name: 'Add integration' }).click();
    await page.getByRole('button', { name: /^Webhook/ }).click();
    await page.getByLabel('Name').fill('CRM');
    await page.getByLabel('URL').fill(`http://127.0.0.1:${(system.address() as AddressInfo).port}/`);
    await expect(page.getByLabel('Include current and upcoming events')).toBeChecked();
    await page.getByRole('button', { name: 'Connect' }).click();
    await expect(page.locator('code.secret')).toContainText('whsec_');
    expect(await core.get('/v1/subscriptions/CRM')).not.toHaveProperty('options.effective');
    // The next one is asked about anew.
    await page.getByRole('button', { name: /^Webhook/ }).click();
    await expect(page.getByLabel('URL')).toHaveValue('');
    const more = Array.from({ length: 11 }, (_, n) => event(`More ${n}`, 0, '18:00', { uid: `more-${n}` }));
    await core.post('/v1/events', [event('Owed', 0, '18:00', { uid: 'owed' }), ...more]);
    const crm = page.getByRole('article', { name: 'CRM' });
    await expect(crm).toContainText(/\d+ changes pending/);
    await expect(crm).toContainText('500');
    // However many wait, they hide nothing else; and they have the names that people know.
    await expect(crm.getByRole('listitem')).toHaveCount(10);
    await crm.getByRole('button', { name: 'Show all' }).click();
    await expect(crm.getByRole('listitem').filter({ hasText: 'Owed' })).toBeVisible();
    // Not before the click: the node tries again by itself too, and the button would be gone.
    await page.route('**/v1/subscriptions/*', (route) => ((isDown = false), route.continue()));
    await crm.getByRole('button', { name: 'Retry now' }).click();
    await expect(crm).toContainText('Up to date');
    await expect(crm.getByRole('button', { name: 'Retry now' })).toBeHidden();
    expect(taken).toContain('owed');
    // All of it once more, for a system that lost what it had.
    taken.length = 0;
    const again = page.getByRole('dialog', { name: 'Resend to CRM' });
    await crm.getByRole('button', { name: 'Resend…' }).click();
    await again.getByRole('radio', { name: 'Everything' }).check();
    await again.getByRole('button', { name: 'Resend' }).click();
    await expect(again).toBeHidden();
    await expect.poll(() => taken).toContain('owed');
    // No delivery is dead: unless told otherwise, it gets what is new.
    taken.length = 0;
    await crm.getByRole('button', { name: 'Resend…' }).click();
    await again.getByRole('button', { name: 'Resend' }).click();
    await expect.poll(() => taken).toContain('owed');
  } finally {
    system.close();
  }
});

test('whoever comes first is led through; an app password logs in, and is worth nothing once taken back', async ({ browser }) => {
  const { page } = core;
  await core.go('start');
  await page.getByLabel('Office name').fill('Boston');
  await page.getByRole('button', { name: 'Create invite code' }).click();
  await expect(page.getByText(/^fasti join [^ ]+\nfasti run$/)).toBeVisible();
  await page.getByRole('textbox', { name: 'Username' }).fill('ann');
  await page.getByRole('button', { name: 'Add user' }).click();
  // Chromium's headless shell lacks this permission, which a full browser has by default.
  if (browser.browserType().name() === 'chromium') await page.context().grantPermissions(['clipboard-write']);
  // Nobody types these.
  await page.getByRole('button', { name: 'Copy: Password' }).click();
  await expect(page.getByText('Copied: Password')).toBeVisible();

  const ann = await Office.open(browser, core.node);
  await ann.page.goto('/');
  await ann.signIn('ann', 'wrong');
  await expect(ann.page.getByRole('alert')).toContainText('Incorrect username or password');
  await ann.page.getByLabel('Password').clear();
  await ann.page.getByLabel('Password').press('ControlOrMeta+V');
  await ann.page.getByRole('button', { name: 'Sign in', exact: true }).click();
  await expect(ann.page.getByRole('region', { name: 'In force at Core' })).toBeVisible();
  await ann.go('calendar');
  await expect(ann.page.getByRole('button', { name: 'My calendar', pressed: true })).toBeVisible();
  await ann.go('apps');
  await ann.page.getByRole('button', { name: 'Thunderbird' }).click();
  await expect(ann.page.getByText(/\/dav\/$/)).toBeVisible();
  await ann.go('offices');
  await expect(ann.page.getByRole('row', { name: /^Denver/ })).toBeVisible();
  await expect(ann.page.getByRole('button', { name: /Remove/ })).toBeHidden();
  await core.api.delete('/v1/users/ann');
  const form = ann.page.locator('main.alone');
  await expect(form).toContainText('Your session has expired');
  const [name, password] = [await form.getByLabel('Username').boundingBox(), await form.getByText('Password', { exact: true }).boundingBox()];
  expect(password!.y, 'the label is below the other field').toBeGreaterThanOrEqual(name!.y + name!.height);
  await form.getByText('Administrator sign-in').click();
  await form.getByLabel('Token').fill('wrong');
  await form.getByRole('button', { name: 'Sign in as administrator' }).click();
  await expect(form.getByRole('alert')).toHaveText('Incorrect token.');
  await ann.page.evaluate(() => (location.hash = '#/systems'));
  await expect(ann.page.getByRole('heading', { level: 1 })).toHaveText('Sign in to Fasti');
  await ann.close();
});

test('the network shows who is away and behind', { tag: '@slow' }, async () => {
  await core.go('offices');
  const row = core.page.getByRole('row', { name: /^Denver/ });
  await expect(row).toContainText('Online', { timeout: 40_000 });
  await expect(row).toContainText('Up to date');
  await core.cut(denver);
  await expect(row).toContainText('Offline');
  await core.post('/v1/events', { '@type': 'Event', title: 'Unheard', start: `${dayFromToday(0)}T20:00:00`, duration: 'PT1H' });
  await expect(row).toContainText(/\d+ changes? behind/);
  await core.cut();
  await expect(row).toContainText('Up to date', { timeout: 40_000 });
});

test('on a slow line, however fast one leafs through the calendar, every week has its events', { tag: '@slow' }, async () => {
  for (const day of [0, 7, 14, 21, 28, 35]) await core.post('/v1/events', event(`Market ${day}`, day, '10:00'));
  await core.calendar('Week');
  await expect(core.event('Market 0')).toBeVisible();
  await slow(core);
  const after = core.page.getByRole('button', { name: 'Next', exact: true });
  for (let click = 0; click < 3; click++) await after.click();
  await expect(core.event('Market 21')).toBeVisible();
  for (const day of [28, 35]) {
    await after.click();
    await expect(core.event(`Market ${day}`)).toBeVisible();
  }
});

test('on a slow line the report says what it is of, while its day is typed as well', { tag: '@slow' }, async () => {
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'SLOW-1', start_date: '2026-01-01' } });
  await core.go('report');
  const { page } = core;
  const policy = page.getByRole('article', { name: /SLOW-1/ });
  await expect(policy).toBeVisible();
  await slow(core);
  // All that is shown meanwhile.
  const shown = await page.evaluateHandle(() => {
    const texts: string[] = [];
    const look = () => texts.push(document.querySelector('main')!.innerText);
    new MutationObserver(look).observe(document.body, { subtree: true, childList: true, characterData: true });
    return texts;
  });
  const tomorrow = dayFromToday(1);
  const [year, month, day] = tomorrow.split('-');
  await page.getByLabel('As known on').focus();
  await page.keyboard.type(`${month}${day}${year}`, { delay: 120 });
  await expect(page.getByText(`${Number(day)}, ${year}, 11:59 PM (America/Denver)`)).toBeVisible();
  await expect(policy).toBeVisible();
  expect((await shown.jsonValue()).filter((text) => text.includes('No policy'))).toEqual([]);

  await page.getByLabel('As known on').fill('2001-01-01');
  await page.reload();
  await expect(page.getByText('No policy had been published')).toBeVisible();
  await expect(page.getByText('as of Jan 1, 2001')).toBeVisible();
});
