// Tasks in the calendar: opening events, quick add, printing, and the phone layout.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

/** A Tuesday. */
const DAY = '2031-03-04';
const on = (title: string, start: string, more = {}) => ({ ...event(title, 0, '09:00'), start: `${start}:00`, ...more });

let core: Office;

test.setTimeout(300_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

test('opening an event does not move the grid, so a double-click lands on its day', async () => {
  const { page, panel } = core;
  await core.post('/v1/events', on('Standup', `${DAY}T09:00`, { recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'weekly', count: 2 }] }));
  await core.calendar('Week', DAY);
  const before = await core.event('Standup').boundingBox();
  await expect(core.event('Standup').locator('[data-icon=repeat]')).toBeVisible();
  await core.event('Standup').click();
  await expect(panel).toContainText('Tuesdays, 2 times');
  expect(await core.event('Standup').boundingBox()).toEqual(before);
  await core.event('Standup').dblclick();
  await expect(panel.getByLabel('Title')).toHaveValue('Standup');
  expect(await core.event('Standup').boundingBox()).toEqual(before);
  await page.keyboard.press('Escape');

  // Saturday is where the editor would otherwise open, and a day view leaves it no other place.
  for (const [view, day] of [['Week', DAY], ['Week', '2031-03-08'], ['Day', DAY]] as const) {
    await core.calendar(view, day);
    const column = core.shown.locator(`.column[data-day="${day}"]`);
    await column.dblclick({ position: { x: (await column.boundingBox())!.width - 30, y: 11 * 64 + 10 } });
    await expect(panel.getByLabel('Title')).toBeFocused();
    await expect(panel.getByLabel('Start date')).toHaveValue(day);
    await expect(panel.getByLabel('Start time')).toHaveValue('11:00');
    await page.keyboard.press('Escape');
  }

  await core.event('Standup').click();
  await core.button('Delete').click();
  await core.button('This event').click();
  await expect.poll(async () => (await core.get('/v1/search?words=standup&version=working')).events[0].event.recurrenceOverrides).toEqual({ [`${DAY}T09:00:00`]: { excluded: true } });
});

test('quick add reads American phrases', async () => {
  const { page } = core;
  // Friday, March 7, 2031, in the morning in Denver.
  await page.clock.setFixedTime('2031-03-07T15:00:00Z');
  await core.calendar('Week', '2031-03-07');
  for (const [line, ...chips] of [
    ['Lunch next Friday', 'Lunch', 'Fri, Mar 14'],
    ['Lunch next Tues at noon', 'Lunch', 'Tue, Mar 11, 12:00 PM – 1:00 PM'],
    ['Workshop Tues 11-1', 'Workshop', 'Tue, Mar 11, 11:00 AM – 1:00 PM'],
    ['Mixer Weds 5-7', 'Mixer', 'Wed, Mar 12, 5:00 PM – 7:00 PM'],
    ['Call 2:30p', 'Call', 'Fri, Mar 7, 2:30 PM – 3:30 PM'],
    ['Dentist Thurs 4 p.m. for 30 mins', 'Dentist', 'Thu, Mar 13, 4:00 PM – 4:30 PM'],
    ['Sync Mondays at 9:15', 'Sync', 'Mon, Mar 10, 9:15 AM – 10:15 AM', 'Weekly'],
    ['Gym on Mondays and Thursdays 7am', 'Gym', 'Mon, Mar 10, 7:00 AM – 8:00 AM', 'Weekly', 'Mon, Thu'],
    ['Payroll biweekly Fri 9am', 'Payroll', 'Fri, Mar 7, 9:00 AM – 10:00 AM', 'Every 2 weeks'],
    ['Webinar Monday 2pm ET', 'Webinar', 'Mon, Mar 10, 2:00 PM – 3:00 PM Eastern Time'],
    ['Call Monday 9am CET', 'Call', 'Mon, Mar 10, 9:00 AM – 10:00 AM Central European Time'],
    ['Call Monday 14:00 UTC', 'Call', 'Mon, Mar 10, 2:00 PM – 3:00 PM UTC'],
    ['Call Monday 9am Europe/Berlin', 'Call', 'Mon, Mar 10, 9:00 AM – 10:00 AM Central European Time'],
    ['Call Monday 9am New York time', 'Call', 'Mon, Mar 10, 9:00 AM – 10:00 AM Eastern Time'],
    ['Monday 9am Story time', 'Story time', 'Mon, Mar 10, 9:00 AM – 10:00 AM'],
    ['Call Monday 9am IST', 'Cannot read “IST”. Correct it, or use the form.'],
    ['Call Monday 9am UTC+2', 'Cannot read “UTC+2”. Correct it, or use the form.'],
    ['Audit Feb 30 10am', 'Cannot read “Feb 30”. Correct it, or use the form.'],
    ['Audit weekly Mon 10am until April 31', 'Cannot read “April 31”. Correct it, or use the form.'],
    ['Board monthly 2pm 6 times', 'Cannot read “6 times”. Correct it, or use the form.'],
    ['PT appointment Monday 2pm', 'PT appointment', 'Mon, Mar 10, 2:00 PM – 3:00 PM'],
    ['Social last Friday of the month 4pm', 'Social', 'Fri, Mar 28, 4:00 PM – 5:00 PM', 'Monthly', 'the last Friday'],
    ['Labor Day first Monday in September', 'Labor Day', 'Mon, Sep 1'],
    ['Grades 3-5 planning Mon 10am', 'Grades 3-5 planning', 'Mon, Mar 10, 10:00 AM – 11:00 AM'],
    ['Grades 3-5 planning Mon 10-12', 'Grades 3-5 planning', 'Mon, Mar 10, 10:00 AM – 12:00 PM'],
    ['Grades 3-5 planning Mon 1-2:30pm', 'Grades 3-5 planning', 'Mon, Mar 10, 1:00 PM – 2:30 PM'],
    ['Call at 8 tonight', 'Call', 'Fri, Mar 7, 8:00 PM – 9:00 PM'],
    ['Call tomorrow evening 7-9', 'Call', 'Sat, Mar 8, 7:00 PM – 9:00 PM'],
    ['Movie night Tue at 8', 'Movie night', 'Tue, Mar 11, 8:00 PM – 9:00 PM'],
    ['Review the 15th at 10', 'Review', 'Sat, Mar 15, 10:00 AM – 11:00 AM'],
    ['Rent monthly on the 1st', 'Rent', 'Tue, Apr 1', 'Monthly'],
    ['Inspect the 3rd floor Mon 9am', 'Inspect the 3rd floor', 'Mon, Mar 10, 9:00 AM – 10:00 AM'],
    ['Monthly report review tomorrow 3pm', 'Monthly report review', 'Sat, Mar 8, 3:00 PM – 4:00 PM'],
    ['Weekly sync Mon 9am', 'sync', 'Mon, Mar 10, 9:00 AM – 10:00 AM', 'Weekly'],
    ['Daily standup starting tomorrow 9am', 'standup', 'Sat, Mar 8, 9:00 AM – 10:00 AM', 'Daily'],
    ['Ticket #4521 review Mon 9am', 'Ticket #4521 review', 'Mon, Mar 10, 9:00 AM – 10:00 AM'],
    ['Board first Monday 9am', 'Board', 'Mon, Apr 7, 9:00 AM – 10:00 AM', 'Monthly', 'the first Monday'],
  ] as [string, ...string[]][]) {
    await page.getByLabel('Add an event').fill(line);
    await expect.soft(page.locator('.chips button'), line).toHaveText([...chips, 'More options'], { timeout: 5000 });
  }
  await core.button('More options').click();
  await expect(core.panel.getByLabel('Monthly pattern').locator(':checked')).toHaveText('Monthly on the first Monday');
  await core.button('Save').click();
  await core.calendar('Day', '2031-05-05');
  await expect(core.event('Board')).toBeVisible();
});

test('quick add saves no line with a date that does not exist', async () => {
  const line = core.page.getByLabel('Add an event');
  await core.calendar('Week', '2031-03-07');
  await line.fill('Stocktaking Feb 30, 2031 10am');
  await line.press('Enter');
  await expect(line).toHaveValue('Stocktaking Feb 30, 2031 10am');

  await core.add('Stocktaking Feb 28, 2031 10am');
  const starts = async () => (await core.get('/v1/search?words=stocktaking&version=working')).events.map(({ event }: { event: { start: string } }) => event.start);
  await expect.poll(starts).toEqual(['2031-02-28T10:00:00']);
});

test('a printed week or month has every event, and no controls', async () => {
  const { page } = core;
  const titles = Array.from({ length: 24 }, (_, hour) => `Shift ${hour}`);
  await core.post('/v1/events', titles.map((title, hour) => on(title, `2032-06-09T${String(hour).padStart(2, '0')}:00`)));
  for (const view of ['Week', 'Month'] as const) {
    await page.emulateMedia({ media: 'screen' });
    await core.calendar(view, '2032-06-09');
    await page.emulateMedia({ media: 'print' });
    const folder = process.env.FASTI_PAGE_PICTURES;
    const pdf = await page.pdf({ landscape: true, path: folder && `${folder}/${view}.pdf` });
    expect(pdf.toString('latin1').match(/\/Type \/Page\b/g), 'one page for the grid and one for the list').toHaveLength(2);
    await page.evaluate(() => dispatchEvent(new Event('beforeprint')));
    await expect(page.locator('.printed .what')).toContainText(titles);
    // An element that is scrolled or cut off inside its parent is not printed.
    const clipped = await page.locator('.printed .row, .period:not(.ahead) .block').evaluateAll((rows) =>
      rows.filter((row) => {
        row.scrollIntoView();
        const { x, y, height } = row.getBoundingClientRect();
        const isScrolled = (element: Element | null): boolean => element !== document.documentElement && (element!.scrollTop > 0 || isScrolled(element!.parentElement));
        return isScrolled(row) || !row.contains(document.elementFromPoint(x + 8, y + height / 2));
      }).length,
    );
    expect(clipped).toBe(0);
    await expect(page.getByLabel('Add an event')).toBeHidden();
    await expect(core.button('Today')).toBeHidden();
    await page.evaluate(() => dispatchEvent(new Event('afterprint')));
  }
});

test('a phone has one toolbar, a floating button and swiping', async ({ browser }) => {
  const phone = await Office.open(browser, core.node, { viewport: { width: 360, height: 700 }, hasTouch: true });
  const { page } = phone;
  await phone.logIn();
  await phone.calendar('Week', DAY);
  expect((await page.locator('.stage').boundingBox())!.y).toBeLessThan(60);
  await page.getByRole('combobox', { name: 'View' }).selectOption('Day');
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: [{ x: 300, y: 400 }] });
  await devtools.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: [{ x: 100, y: 400 }] });
  await devtools.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Mar 5');
  await phone.button('New event').click();
  await phone.button('More options').click();
  await phone.enter('Title', 'From my phone');
  await expect(phone.event('From my phone')).toBeVisible();

  await phone.button('New event').click();
  await expect(page.getByLabel('Add an event')).toBeFocused();
  await page.keyboard.type('Dentist 2:30p');
  await expect(page.locator('.chips button')).toContainText(['Dentist', '2:30']);
  await page.keyboard.press('Enter');
  await expect(phone.event('Dentist')).toHaveAccessibleName(/^Dentist, 2:30.*Mar 5/);
  await phone.button('New event').click();
  await page.getByLabel('Add an event').fill('Lunch at noon');
  await phone.button('More options').click();
  await expect(phone.panel.getByLabel('Title')).toHaveValue('Lunch');
  await phone.close();
});

test('dark mode is a choice, and destructive actions differ in color from primary ones', async () => {
  const { page } = core;
  await core.post('/v1/events', on('Colors', '2031-08-05T09:00'));
  await core.calendar('Month', '2031-08-05');
  await core.event('Colors').click();
  await look(page, 'month-card', true);
  const rgb = (name: string) => core.button(name).evaluate((button) => getComputedStyle(button).color.match(/\d+/g)!.map(Number));
  const [edit, remove] = [await rgb('Edit'), await rgb('Delete')];
  expect([edit[2]! > edit[0]!, remove[0]! > remove[2]!]).toEqual([true, true]);

  await core.button('Administrator').click();
  await core.button('Dark').click();
  await page.reload();
  await expect(page.locator('html')).toHaveCSS('background-color', 'rgb(21, 23, 27)');
});

test('search says when it shows only some of the results', async () => {
  const { page } = core;
  await core.post('/v1/events', Array.from({ length: 51 }, (_, number) => on(`Inventory ${number}`, '2032-01-05T09:00')));
  await page.keyboard.press('/');
  const note = page.getByText('Only part of this list is shown.');
  await page.getByRole('searchbox').fill('inventory');
  await expect(note).toBeVisible();
  await page.getByRole('searchbox').fill('inventory 50');
  await expect(note).toBeHidden();
});

test('every view opens after an event is added and changed', async () => {
  const { page } = core;
  await core.calendar('Week', dayFromToday(0));
  await core.add('Picnic today noon');
  await core.edit(core.event('Picnic'));
  await core.enter('Title', 'Barbecue');
  await core.dismiss('Barbecue');
  await page.keyboard.press('Escape');
  for (const [view, content] of [['List', '.scroll-list'], ['Month', '.month']] as const) {
    await core.button(view).click();
    await expect(core.shown.locator(content)).toBeVisible();
    await expect(core.event('Barbecue')).toHaveCount(1);
    await expect(core.shown).not.toContainText('Picnic');
  }
  await look(page, 'added-and-changed', true);

  // Until the node responds, a new view shows only the local changes.
  await core.event('Barbecue').click();
  await core.button('Delete').click();
  await core.dismiss('deleted');
  await core.go('today');
  await page.route('**/v1/events?*', () => {});
  await core.go(`calendar/day/${dayFromToday(0)}`);
  await expect(core.shown).not.toContainText(/Picnic|Barbecue/);
});

test('a list that repeats an item still renders', async () => {
  await core.post('/v1/events', on('Echo', '2031-09-02T09:00'));
  await core.page.route(/\/v1\/(events|search)\?/, async (route) => {
    const json = (await (await route.fetch()).json()) as { events: unknown[]; occurrences?: unknown[] };
    const list = json.occurrences ?? json.events;
    list.push(...list);
    await route.fulfill({ json });
  });
  await core.calendar('Day', '2031-09-02');
  await expect(core.event('Echo')).toHaveCount(1);
  await core.page.keyboard.press('/');
  await core.page.keyboard.type('Echo');
  await expect(core.page.getByRole('dialog').getByRole('link', { name: /Echo/ })).toHaveCount(1);
  await core.page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('a rendering error is shown, and other views still open', async () => {
  const { page } = core;
  await page.route('**/v1/events?*from=2033*', (route) => route.fulfill({ json: { events: [null], occurrences: [null] } }));
  await page.evaluate(() => (location.hash = '#/calendar/day/2033-06-07'));
  await expect(page.getByRole('main').getByRole('alert')).toContainText('Couldn’t display this view');
  await look(page, 'rendering-error', true);
  await core.calendar('Week', DAY);
  await expect(page.getByText('Couldn’t display this view')).toBeHidden();

  // A boundary does not see every error, such as one in a timer.
  await page.evaluate(() => void setTimeout(() => reportError(new Error('Outside a view'))));
  await expect(page.getByText('Outside a view')).toBeVisible();
  expect(core.complaints.splice(0).join()).toContain('TypeError');
});

test('an event is marked if its room is taken or it overlaps a required meeting', async () => {
  const day = '2032-03-02';
  const meeting = { time: '13:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=TU' };
  await core.post('/v1/resources', { name: 'Atrium' });
  await core.post('/v1/bookings', { resource: 'Atrium', uid: 'holder', event: on('Audit', `${day}T09:00`) });
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'FIT', title: 'Fitness', start_date: day, end_date: day, 'fasti:meeting': meeting } });
  await core.post('/v1/events?confirm=true', on('Workshop', `${day}T09:30`, { locations: { 1: { name: 'Atrium' } } }));
  await core.post('/v1/events', on('Interview', `${day}T13:30`));
  await core.page.setViewportSize({ width: 1280, height: 760 });
  await core.calendar('Week', day);
  await expect(core.event('Workshop')).toHaveAccessibleName(/Atrium is unavailable/);
  await expect(core.event('Interview')).toHaveAccessibleName(/Overlaps a required meeting of policy FIT/);
  await expect(core.shown.locator('[data-icon="warning"]')).toHaveCount(2);
  await core.event('Interview').click();
  await expect(core.panel).toContainText('Overlaps a required meeting of policy FIT');
  await look(core.page, 'collision-details');
  await core.page.keyboard.press('Escape');

  // The booked room is not the event's own location, so the editor does not offer it as one.
  await core.edit(core.event('Audit'));
  await expect(core.panel.getByLabel('Location')).toHaveValue('');
  await core.button('Cancel').click();
  await core.page.keyboard.press('Escape');
  await core.calendar('List', day);
  await expect(core.event('Workshop')).toContainText('Atrium is unavailable');
  await look(core.page, 'collision-list', true);
});
