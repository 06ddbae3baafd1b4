// What goes wrong while people work: lines break, others are faster, and they think better of what they did.

import { expect, test } from '@playwright/test';
import { lineTo } from './line';
import { Office, at, dayFromToday, event, nodes, signOut, slow } from './office';

let core: Office;
let line: Awaited<ReturnType<typeof lineTo>>;

test.beforeEach(async ({ browser }) => {
  line = await lineTo(nodes()[0]!);
  core = await Office.open(browser, nodes()[0]!, { baseURL: line.http });
  await core.logIn();
});
test.afterEach(() => core.close());

const saved = (uid: string) => expect.poll(() => core.get(`/v1/events/${uid}`));
const found = async (words: string) => (await core.get(`/v1/search?words=${words}&version=working`)).events;
const daily = (count: number) => ({ recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'daily', count }] });
const publish = (policy_id: string, more = {}) =>
  core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: dayFromToday(-100), ...more } });

test('the page opens without its node, and what is done meanwhile is sent later, over nothing that others did', async () => {
  const { page, panel } = core;
  await core.post('/v1/events', event('Audit', 1, '10:00', { uid: 'audit' }));
  await core.calendar('Day', dayFromToday(1));
  await page.evaluate(async () => void (await navigator.serviceWorker.ready));
  line.is('down');
  await core.edit(core.event('Audit'));
  await panel.getByLabel('Description').pressSequentially('Bring the books');
  await core.save();
  await panel.getByRole('button', { name: 'Close' }).click();
  const quick = page.getByLabel('Add an event');
  await quick.fill('Debrief tomorrow 12:00');
  await quick.press('Enter');
  await quick.fill('Half a thou');
  await page.reload();
  await expect(page.getByText('You’re offline.')).toBeVisible();
  await expect(page.getByText('Not saved yet:').getByRole('link')).toHaveText(['Audit', 'Debrief']);
  await expect(core.event('Audit')).toBeVisible();
  await expect(quick).toHaveValue('Half a thou');

  await core.go('today');
  await core.patch('audit', { title: 'Audit, by Denver' });
  line.is('up');
  await saved('audit').toMatchObject({ title: 'Audit, by Denver', description: 'Bring the books' });
  await expect.poll(() => found('debrief')).toHaveLength(1);
  await expect(page.getByText('Not saved yet:')).toBeHidden();
});

test('what arrived while its answer was lost is there once, and can be taken back', async () => {
  const { page, panel } = core;
  await core.calendar('Day', dayFromToday(2));
  line.is('loses answers');
  await page.getByLabel('Add an event').fill('Once 10:00');
  await page.keyboard.press('Enter');
  await expect(page.getByText('Not saved yet:')).toBeVisible();
  await expect.poll(() => found('once')).toHaveLength(1);
  const [{ uid }] = await found('once');
  await core.patch(uid, { priority: 1 });
  line.is('up');
  await expect(page.getByText('“Once” was added.')).toBeVisible();
  expect(await found('once')).toMatchObject([{ event: { priority: 1 } }]);

  await core.edit(core.event('Once'));
  line.is('loses answers');
  await core.enter('Title', 'Once more');
  await expect(panel.getByRole('alert')).toContainText('Not saved yet');
  line.is('up');
  await core.undo('“Once more” was updated.');
  await expect(panel.getByRole('heading')).toHaveText('Once');
});

test('on a slow line, save follows save, and the panel goes along with its event', { tag: '@slow' }, async () => {
  const { page, panel } = core;
  await core.post('/v1/events', event('Quick', 3, '10:00', { uid: 'quick' }));
  await core.calendar('Day', dayFromToday(3));
  await core.edit(core.event('Quick'));
  await slow(core);
  await core.enter('Title', 'Quicker');
  await core.enter('Location', 'Yard');
  await core.enter('Start date', dayFromToday(33));
  await core.edit();
  await panel.getByLabel('Description').pressSequentially('Typed all the while', { delay: 60 });
  await expect(page).toHaveURL(new RegExp(dayFromToday(33)));
  await core.save();
  await page.keyboard.press('Escape');
  await saved('quick').toMatchObject({ title: 'Quicker', start: at(33, '10:00'), locations: { 1: { name: 'Yard' } }, description: 'Typed all the while' });
  // An address from before leads to where it is now.
  await core.go(`calendar/day/${dayFromToday(3)}/quick`);
  await expect(page).toHaveURL(new RegExp(dayFromToday(33)));
  await expect(panel).toHaveAccessibleName(/Quicker/);
});

test('undo takes back nothing that others did, and a date that was left out comes back', { tag: '@slow' }, async () => {
  const { page, panel } = core;
  await core.post('/v1/events', event('Round', 40, '09:00', { uid: 'round', ...daily(4) }));
  await core.calendar('List', dayFromToday(40));
  await core.edit(core.event('Round').first());
  await core.enter('Title', 'Round one');
  await expect(page.getByText('“Round one” was updated.')).toBeVisible();
  const theirs = { [at(42, '09:00')]: { excluded: true } };
  await core.patch('round', { recurrenceOverrides: theirs });
  await page.keyboard.press('Control+z');
  await expect.poll(async () => (await core.get('/v1/events/round')).recurrenceOverrides).toEqual(theirs);
  await core.edit();
  await panel.getByText('Skipped dates').click();
  await panel.getByRole('button', { name: 'Restore' }).click();
  await expect(core.event('Round')).toHaveCount(4);

  await panel.getByLabel('All events').check();
  await core.enter('Title', 'Ours');
  await saved('round').toMatchObject({ title: 'Ours' });
  await core.patch('round', { title: 'Theirs' });
  await core.undo('“Ours” was updated.');
  await expect(page.getByText('Couldn’t undo')).toBeVisible();
  await saved('round').toMatchObject({ title: 'Theirs' });
});

test('a series keeps its room when it is changed from some day on, and when that is taken back', { tag: '@slow' }, async () => {
  await core.post('/v1/resources', { name: 'Gym' });
  await core.post('/v1/bookings', { resource: 'Gym', event: event('Yoga', 50, '09:00', daily(4)) });
  const booked = async () =>
    (await core.get('/v1/bookings')).bookings.filter((it: any) => it.state !== 'cancelled').map((it: any) => `${it.title} ${it.state}`).sort();
  await core.calendar('List', dayFromToday(50));
  await core.edit(core.event('Yoga').nth(2));
  await core.panel.getByLabel('This and following events').check();
  await core.enter('Title', 'Pilates');
  await expect(core.page.getByText('“Pilates” was updated.')).toBeVisible();
  expect(await booked()).toEqual(['Pilates settled', 'Pilates settled', 'Yoga settled', 'Yoga settled']);
  await core.undo('“Pilates” was updated.');
  await expect.poll(booked).toEqual(Array(4).fill('Yoga settled'));

  // One of it goes into another room.
  await core.post('/v1/resources', { name: 'Lawn' });
  const rooms = async () => (await core.get('/v1/bookings?state=settled')).bookings.map((it: any) => it.resource_name).sort();
  await expect(core.event('Yoga')).toHaveText(Array(4).fill(/Gym/));
  await core.calendar('List', dayFromToday(50));
  await core.edit(core.event('Yoga').nth(1));
  await core.panel.getByLabel('Room').selectOption({ label: 'Lawn — available' });
  await core.save();
  await expect.poll(rooms).toEqual(['Gym', 'Gym', 'Gym', 'Lawn']);
  await expect(core.event('Yoga')).toHaveText([/Gym/, /Lawn/, /Gym/, /Gym/]);
  await core.page.keyboard.press('Control+z');
  await expect.poll(rooms).toEqual(Array(4).fill('Gym'));
  await expect(core.event('Yoga')).toHaveText(Array(4).fill(/Gym/));

  // One is deleted, and comes back with its room.
  await core.edit(core.event('Yoga').last());
  await core.panel.getByRole('button', { name: 'Delete' }).click();
  await expect.poll(rooms).toHaveLength(3);
  await core.page.keyboard.press('Control+z');
  await expect.poll(rooms).toHaveLength(4);
});

test('the choice of occurrences applies to fields that were changed before it', { tag: '@slow' }, async () => {
  await core.post('/v1/events', event('Swim', 170, '09:00', { uid: 'swim', ...daily(3) }));
  // An address that names a day and a series opens that day's.
  await core.go(`calendar/list/${dayFromToday(171)}/swim`);
  await core.panel.getByRole('button', { name: 'Edit' }).click();
  await expect(core.panel.getByLabel('Start date', { exact: true })).toHaveValue(dayFromToday(171));
  await core.calendar('List', dayFromToday(170));
  await core.edit(core.event('Swim').nth(1));
  await core.panel.getByLabel('Start time').fill('10:00');
  await core.panel.getByLabel('Title').pressSequentially('!');
  await core.panel.getByLabel('All events').check();
  await core.save();
  await expect(core.event('Swim')).toHaveText(Array(3).fill(/^10:00.*!/));
});

test('what others do to a series while somebody types in it makes no double, and isn’t lost', { tag: '@slow' }, async () => {
  const { panel } = core;
  await core.post('/v1/events', event('Drill', 90, '09:00', { uid: 'drill', ...daily(4) }));
  await core.calendar('List', dayFromToday(90));
  await core.edit(core.event('Drill').nth(1));
  await panel.getByLabel('Title').fill('Drill, outside');
  await core.patch('drill', { start: at(90, '11:00') });
  await panel.getByLabel('Title').press('Enter');
  await expect(core.event('Drill')).toHaveText([/^11:00/, /^11:00.*outside/, /^11:00/, /^11:00/]);

  await core.edit(core.event('Drill').nth(2));
  await panel.getByLabel('This and following events').check();
  await panel.getByLabel('Title').fill('Drill, later');
  await core.patch('drill', { description: 'With helmets' });
  line.is('loses answers');
  await panel.getByLabel('Title').press('Enter');
  await expect(panel.getByRole('alert')).toBeVisible();
  await core.enter('Location', 'Roof');
  line.is('up');
  await expect.poll(() => found('drill+later')).toMatchObject([{ event: { description: 'With helmets', locations: { 1: { name: 'Roof' } } } }]);
  await expect(core.event('Drill')).toHaveText([/Drill/, /outside/, /later/, /later/]);
});

test('this and following keeps the count in a crowded calendar, also when the response is lost', { tag: '@slow' }, async () => {
  const { page, panel } = core;
  const recurrenceRules = [{ '@type': 'RecurrenceRule', frequency: 'weekly', count: 52 }];
  await core.post('/v1/events', event('Review', 400, '09:00', { uid: 'review', recurrenceRules }));
  // 300 events with 40 occurrences each crowd the series out of a 10,000-occurrence agenda.
  await core.post('/v1/events', Array.from({ length: 300 }, () => event('Filler', 400, '07:00', daily(40))));
  await core.calendar('List', dayFromToday(400 + 40 * 7));
  await core.edit(core.event('Review').first());
  await panel.getByLabel('This and following events').check();
  // The split's response is lost, and its retry is held.
  const retry = await page.evaluateHandle(() => {
    const [send, state] = [window.fetch, { edits: 0, release: null as (() => void) | null }];
    window.fetch = async (path, options) => {
      const number = String(path).endsWith('/edit') ? ++state.edits : 0;
      if (number === 2) await new Promise<void>((release) => (state.release = release));
      const response = await send(path, options);
      if (number === 1) throw new TypeError('response lost');
      return response;
    };
    return state;
  });
  await core.enter('Title', 'Retrospective');
  await expect(panel.getByRole('alert')).toBeVisible();
  await expect.poll(() => retry.evaluate(({ release }) => release !== null)).toBe(true);
  // The editor stays open when the calendar updates during the retry.
  await core.post('/v1/events', event('Meanwhile', 400 + 40 * 7, '15:00'));
  await expect(core.event('Meanwhile')).toBeVisible();
  await retry.evaluate(({ release }) => release!());
  await expect.poll(() => found('retrospective')).toMatchObject([{ event: { recurrenceRules: [{ count: 12 }] } }]);
  await core.enter('Location', 'Annex');
  await expect.poll(() => found('retrospective')).toMatchObject([{ event: { locations: { 1: { name: 'Annex' } }, recurrenceRules: [{ count: 12 }] } }]);
});

test('a series keeps its exceptions when it is moved, and its weekday in another zone', { tag: '@slow' }, async () => {
  const recurrenceOverrides = { [at(131, '09:00')]: { title: 'Watch, long' }, [at(132, '09:00')]: { excluded: true } };
  await core.post('/v1/events', event('Watch', 130, '09:00', { uid: 'watch', recurrenceOverrides, ...daily(4) }));
  const weekly = { '@type': 'RecurrenceRule', frequency: 'weekly' };
  await core.post('/v1/events', event('Tokyo', 135, '08:00', { uid: 'tokyo', timeZone: 'Asia/Tokyo', recurrenceRules: [weekly] }));
  await core.calendar('List', dayFromToday(130));
  await core.edit(core.event('Watch').first());
  await core.panel.getByLabel('All events').check();
  await core.enter('Start date', dayFromToday(131));
  const moved = { [at(132, '09:00')]: { title: 'Watch, long' }, [at(133, '09:00')]: { excluded: true } };
  await saved('watch').toEqual(expect.objectContaining({ recurrenceOverrides: moved }));

  await core.edit(core.event('Tokyo').first());
  await core.panel.getByLabel('All events').check();
  await core.enter('Repeat until', dayFromToday(150));
  await saved('tokyo').toEqual(expect.objectContaining({ recurrenceRules: [{ ...weekly, until: `${dayFromToday(150)}T23:59:59` }] }));
});

test('a calendar is added, given a colour and hidden; the colour is taken back', async () => {
  const { page } = core;
  await core.calendar('Day', dayFromToday(5));
  await page.getByText('New calendar').click();
  await page.getByRole('textbox', { name: 'New calendar' }).fill('Park Staff');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('checkbox', { name: 'Park Staff' })).toBeVisible();
  await page.reload();
  await page.getByRole('checkbox', { name: 'Park Staff' }).waitFor();
  await core.add('Mowing 9.30 #PARK');
  await expect(core.event('Mowing')).toHaveAccessibleName(/9:30.*Park Staff/);
  await page.getByLabel('Color of Park Staff').fill('#ff0000');
  await expect(core.event('Mowing')).toHaveCSS('border-left-color', 'rgb(255, 0, 0)');
  await core.undo('“Park Staff” has a new color');
  await expect(core.event('Mowing')).not.toHaveCSS('border-left-color', 'rgb(255, 0, 0)');
  await page.getByRole('checkbox', { name: 'Park Staff' }).uncheck();
  await expect(core.event('Mowing')).toBeHidden();
});

test('a policy’s text outlives a reload, and takes the place of nobody’s', async () => {
  const { page } = core;
  await publish('DOGS', { description: 'On a leash.' });
  await core.go('policies/DOGS');
  await page.getByRole('button', { name: 'Change', exact: true }).click();
  await page.getByLabel('Text').fill('On a short leash.');
  await core.asCorrection();
  await core.patch('policy-DOGS', { title: 'Dogs in parks' });
  await page.reload();
  await page.getByRole('button', { name: 'Save and request approval' }).click();
  await saved('policy-DOGS').toMatchObject({ title: 'Dogs in parks', description: 'On a short leash.' });

  await core.go('policies');
  await page.getByRole('button', { name: 'New policy' }).click();
  await page.getByLabel('Number').fill('DOGS');
  await page.getByLabel('Title').fill('Cats');
  await page.getByLabel('Effective date').fill(dayFromToday(0));
  await page.reload();
  await page.getByRole('button', { name: 'New policy' }).click();
  await page.getByRole('button', { name: 'Publish' }).click();
  await page.getByRole('button', { name: 'Publish now' }).click();
  await expect(page.getByRole('alert')).toContainText('Policy DOGS already exists');
  await saved('policy-DOGS').toMatchObject({ title: 'Dogs in parks' });
});

test('an approver previews everything that a signature covers, can cancel, and signs no later change', async () => {
  const { page } = core;
  await publish('FEES', { description: 'Fees stay.', text: 'Fees double.', budget: 250_000 });
  await core.patch('policy-FEES', { locations: { 1: { '@type': 'Location', name: 'East side alone' } }, 'fasti:policy': { payload: { until: 'when we say so' } } });
  await core.calendar('Week');
  await page.getByLabel('Add an event').fill('For nobody else');
  await signOut(page, 'Administrator');
  await core.logInAs('Lee', 'approver');
  await expect(page.getByLabel('Add an event')).toHaveValue('');

  await core.go('policies/FEES');
  await core.more('Review for approval');
  for (const part of ['Fees stay.', 'Fees double.', '250,000', 'East side alone', 'when we say so']) await expect(page.locator('article')).toContainText(part);
  const sign = page.getByRole('button', { name: 'Approve', exact: true });
  // The text changes between the click and the approval.
  await page.route(/\/approve$/, async (route) => {
    await core.patch('policy-FEES', { description: 'Fees triple.' });
    await route.continue();
  });
  await sign.click();
  await expect(page.getByRole('log')).toContainText('Review it again');
  expect((await core.get('/v1/policies/FEES')).approved).toEqual([]);
  await expect(sign).toBeDisabled();
  await expect(page.locator('ins')).toContainText('triple');
});

test('a policy without a last day stays in force, as it was approved', { tag: '@slow' }, async () => {
  await publish('Quiet');
  await core.go('list/now/current');
  await core.approve('Quiet');
  await expect(core.page.getByRole('link', { name: /Quiet|Loud/ })).toHaveText(['Quiet']);
  await publish('Quiet', { title: 'Loud', start_date: dayFromToday(200) });
  await core.page.reload();
  await expect(core.page.getByRole('link', { name: /Quiet|Loud/ })).toHaveText(['Quiet']);
});
