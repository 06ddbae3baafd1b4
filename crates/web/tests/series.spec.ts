// Saving, deleting and undoing in the calendar: each is one conditional request, and changes the occurrences that were chosen.

import { expect, test } from '@playwright/test';
import type { Agenda, Booking } from '../src/lib/answers';
import { lineTo } from './line';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

let core: Office;
let line: Awaited<ReturnType<typeof lineTo>>;
/** The page's writes since they were last taken, such as `POST edit if-match`. */
let writes: string[] = [];

test.beforeEach(async ({ browser }) => {
  line = await lineTo(nodes()[0]!);
  core = await Office.open(browser, nodes()[0]!, { baseURL: line.http });
  await core.logIn();
  writes = [];
  core.page.on('request', (request) => {
    const action = new URL(request.url()).pathname.split('/').at(-1);
    // The question whether a room is free is a POST, but writes nothing.
    if (request.method() !== 'GET' && action !== 'availability') writes.push([request.method(), action, request.headers()['if-match'] && 'if-match'].filter(Boolean).join(' '));
  });
});
test.afterEach(() => core.close());

const FOLLOWING = 'This and following events';

/** A weekly series at 10:00 that ends with its month. */
const weekly = (uid: string, day: string, rule = {}) =>
  event(uid, 0, '10:00', { uid, start: `${day}T10:00:00`, recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'weekly', until: `${day.slice(0, 8)}28T23:59:59`, ...rule }] });

/** The starts in a month, such as `07T10`. */
const starts = (month: string) =>
  expect.poll(async () => {
    const { events, occurrences }: Agenda = await core.get(`/v1/events?expand=true&from=${month}-01&to=${month}-28&zone=America/Denver`);
    const canceled = events.filter((view) => view.event.status === 'cancelled').map((view) => view.uid);
    return occurrences.filter(({ uid }) => !canceled.includes(uid)).map(({ start }) => start.slice(8, 13)).join(' ');
  });

async function open(office: Office, title: string, day: string, scope: string) {
  await office.calendar('Day', day);
  await office.edit(office.event(title));
  await office.panel.getByLabel(scope, { exact: true }).check();
}

test('a moved date gives its series the typed time, and All events covers both parts of a split', async () => {
  // The clocks change on March 9.
  await core.post('/v1/events', weekly('Fridays', '2031-03-07'));
  await open(core, 'Fridays', '2031-03-14', 'This event');
  await core.enter('Start time', '14:00');
  await core.dismiss('was moved');
  await open(core, 'Fridays', '2031-03-14', FOLLOWING);
  await core.enter('Start time', '11:00');
  await core.dismiss('was moved');
  await starts('2031-03').toBe('07T10 14T11 21T11 28T11');

  await open(core, 'Fridays', '2031-03-07', 'All events');
  await expect(core.panel.getByLabel('Repeat until')).toHaveValue('2031-03-13');
  await core.panel.getByRole('button', { name: 'Tue' }).click();
  await core.save();
  await core.dismiss('was updated');
  await starts('2031-03').toBe('07T10 11T10 14T11 18T11 21T11 25T11 28T11');
  await expect(core.panel).toContainText('Mar 13');

  await core.button('Delete').click();
  await core.choose('All events');
  await starts('2031-03').toBe('');
  await core.undo('was deleted');
  await starts('2031-03').toBe('07T10 11T10 14T11 18T11 21T11 25T11 28T11');
  expect(writes).toEqual([...Array(4).fill('POST edit if-match'), 'POST undo']);
});

test('All events spares a colleague’s change to another part, and Restore brings back every part', async () => {
  await core.post('/v1/events', weekly('Choir', '2031-08-01'));
  const { uid: later } = await core.post('/v1/events/Choir/edit', { recurrence_id: '2031-08-15T10:00:00', scope: 'following', patch: { start: '2031-08-15T11:00:00' } });
  const isRead = core.page.waitForResponse(`**/v1/events/${later}`);
  await open(core, 'Choir', '2031-08-01', 'All events');
  await isRead;
  await core.patch(later, { title: 'Choir and band' });
  await core.enter('Title', 'Choir practice');
  await expect(core.panel.getByRole('alert')).toContainText('Other events of this series were changed to “Choir and band”');
  await expect(core.panel.getByLabel('Title')).toHaveValue('Choir practice');
  expect(await core.get('/v1/events/Choir')).toMatchObject({ title: 'Choir' });
  await look(core.page, 'series-other-part', true);

  // A change to another field is no obstacle.
  await core.patch(later, { description: 'Bring a stand' });
  await core.save();
  await core.dismiss('was updated');
  expect(await core.get(`/v1/events/${later}`)).toMatchObject({ title: 'Choir practice', description: 'Bring a stand' });

  await core.button('Delete').click();
  await core.choose('All events');
  await core.dismiss('was deleted');
  await core.page.getByLabel('Deleted events').check();
  await core.event('Choir').click();
  line.is('down');
  await core.button('Restore').click();
  await expect(core.page.getByText('Can’t connect to Fasti').first()).toBeVisible();
  await starts('2031-08').toBe('');
  line.is('up');
  await core.button('Restore').click();
  await starts('2031-08').toBe('01T10 08T10 15T11 22T11');
  expect(new Set(writes)).toEqual(new Set(['POST edit if-match']));
});

test('moving the Wednesdays leaves the Mondays alone', { tag: '@slow' }, async () => {
  await core.post('/v1/events', weekly('Twice', '2031-04-07', { byDay: [{ day: 'mo' }, { day: 'we' }] }));
  await open(core, 'Twice', '2031-04-16', FOLLOWING);
  await core.enter('Start date', '2031-04-17');
  await starts('2031-04').toBe('07T10 09T10 14T10 17T10 21T10 24T10 28T10');

  await open(core, 'Twice', '2031-04-24', 'All events');
  await core.enter('Start date', '2031-04-28');
  await expect(core.panel.getByRole('alert')).toContainText('cannot repeat that way');
  await look(core.page, 'series-unmovable', true);
});

test('the node’s refusal and its question are in the user’s language', async ({ browser }) => {
  const month = dayFromToday(90).slice(0, 7);
  await core.post('/v1/events', weekly('Zweimal', '2031-05-05', { byDay: [{ day: 'mo' }, { day: 'we' }] }));
  await core.post('/v1/resources', { name: 'Aula' });
  for (const [uid, day] of [['Chor', '02'], ['Probe', '03']] as const) {
    await core.post('/v1/bookings', { resource: 'Aula', uid, event: event(uid, 0, '10:00', { start: `${month}-${day}T10:00:00` }) });
  }
  const german = await Office.open(browser, core.node, { locale: 'de-DE' });
  const { page } = german;
  await page.goto((await core.post('/v1/session/link', {})).path);
  await page.getByRole('navigation', { name: 'Ansichten' }).waitFor();

  async function move(title: string, from: string, to: string, scope?: string) {
    await german.calendar('Day', from);
    await german.event(title).click();
    await german.button('Bearbeiten').click();
    if (scope) await page.getByLabel(scope, { exact: true }).check();
    await page.getByLabel('Startdatum').fill(to);
    await page.getByLabel('Startdatum').press('Enter');
  }

  await move('Probe', `${month}-03`, `${month}-02`);
  await expect(page.getByRole('dialog')).toContainText('Der Raum ist zu dieser Zeit nicht frei');
  await expect(page.getByRole('dialog').locator('[lang=en]')).toContainText('Aula is taken');
  await look(page, 'question-german', true);
  await german.choose('Trotzdem fortfahren');
  await expect(page.getByRole('dialog')).toBeHidden();

  await move('Zweimal', '2031-05-14', '2031-05-19', 'Alle Termine');
  await expect(page.getByRole('alert')).toContainText('Die Serie lässt sich so nicht ändern');
  await german.close();
});

test('a time and a room change together, over a colleague’s change and a lost response', async () => {
  // A series is booked only about a year ahead.
  const month = dayFromToday(60).slice(0, 7);
  for (const name of ['Gym', 'Lawn']) await core.post('/v1/resources', { name });
  await core.post('/v1/bookings', { resource: 'Gym', uid: 'Yoga', event: weekly('Yoga', `${month}-02`) });
  const rooms = () =>
    expect.poll(async () => {
      const { bookings }: { bookings: Booking[] } = await core.get('/v1/bookings?state=settled');
      const own = bookings.filter(({ resource_name: room }) => room === 'Gym' || room === 'Lawn');
      return own.sort((a, b) => a.start.localeCompare(b.start)).map(({ resource_name: room }) => room).join(' ');
    });

  await open(core, 'Yoga', `${month}-16`, FOLLOWING);
  await core.panel.getByLabel('Start time').fill('12:00');
  await core.panel.getByLabel('Room').selectOption({ label: 'Lawn — available' });
  line.is('down');
  await core.save();
  await expect(core.panel.getByRole('alert')).toContainText('Not saved yet');
  await core.patch('Yoga', { description: 'Bring a mat' });
  await starts(month).toBe('02T10 09T10 16T10 23T10');

  // The first attempt is stale, and the second loses its response.
  let isLost = false;
  await core.page.route('**/edit', async (route) => {
    const response = await route.fetch();
    if (isLost || !response.ok()) return route.fulfill({ response });
    isLost = true;
    return route.abort();
  });
  line.is('up');
  await expect(core.notice('was moved')).toBeVisible();
  await starts(month).toBe('02T10 09T10 16T12 23T12');
  await expect(core.panel).toContainText('Bring a mat');
  await rooms().toBe('Gym Gym Lawn Lawn');
  expect(new Set(writes)).toEqual(new Set(['POST edit if-match']));

  await core.undo('was moved');
  await starts(month).toBe('02T10 09T10 16T10 23T10');
  await rooms().toBe('Gym Gym Gym Gym');
});

test('a deletion spares a change that its user has not seen, and a restored event gets its room', { tag: '@slow' }, async () => {
  await core.post('/v1/resources', { name: 'Annex' });
  await core.post('/v1/bookings', { resource: 'Annex', uid: 'Audit', event: event('Audit', 0, '10:00', { start: '2031-06-03T10:00:00' }) });
  await core.calendar('Day', '2031-06-03');
  await core.event('Audit').click();
  await core.page.route('**/edit', (route) => core.patch('Audit', { description: 'Now urgent' }).then(() => route.continue()), { times: 1 });
  await core.button('Delete').click();
  await expect(core.page.getByText('“Audit” wasn’t deleted')).toBeVisible();

  await core.event('Audit').click();
  await expect(core.panel).toContainText('Now urgent');
  line.is('down');
  await core.button('Delete').click();
  await expect(core.event('Audit')).toContainText('Annex');
  line.is('up');

  await core.event('Audit').click();
  await core.button('Delete').click();
  await core.dismiss('“Audit” was deleted');
  await core.page.getByLabel('Deleted events').check();
  await core.event('Audit').click();
  await core.button('Restore').click();
  await expect(core.event('Audit')).toContainText('Annex');
  expect(writes).toEqual(Array(4).fill('POST edit if-match'));
});

test('a guest is invited or the form says why not, and keeps her response and reminder after a split', { tag: '@slow' }, async ({ browser }) => {
  test.setTimeout(300_000);
  const denver = await Office.open(browser, nodes()[1]!);
  const [ann, eve] = [await core.user('Ann'), await denver.user('Eve')];
  await core.post('/v1/resources', { name: 'Vault' });
  await expect.poll(async () => (await core.get('/v1/people?words=eve')).people).toHaveLength(1);
  await ann.calendar('Day', dayFromToday(120));
  await ann.page.getByLabel('Add an event').fill(`Review weekly from ${dayFromToday(120)} until ${dayFromToday(141)} 10am`);
  await ann.button('More options').click();
  await ann.panel.getByLabel('Invite attendees').fill('Eve');
  await ann.save();
  await expect(ann.panel.getByRole('alert')).toContainText('“Eve” isn’t invited yet');
  await look(ann.page, 'unpicked-guest', true);
  await ann.panel.getByRole('button', { name: /^eve/ }).click();

  const privacy = ann.panel.locator('select[id$=privacy]');
  await privacy.selectOption('private');
  await ann.save();
  await expect(ann.page.getByText('cannot invite eve@denver')).toBeVisible();
  await look(ann.page, 'private-guest', true);
  await privacy.selectOption('secret');
  await ann.panel.getByLabel('Room').selectOption({ label: 'Vault — available' });
  await ann.save();
  await expect(ann.page.getByText('cannot book a room')).toBeVisible();
  await privacy.selectOption('public');
  await ann.save();

  await eve.calendar('Day', dayFromToday(134));
  await eve.event('Review').click();
  await eve.panel.getByLabel('Reminder').selectOption('10');
  await eve.dismiss('reminder');
  await eve.button('Yes').click();
  await eve.choose('All events');
  await ann.calendar('Day', dayFromToday(134));
  await ann.event('Review').click();
  await expect(ann.panel).toContainText('Accepted');

  await open(ann, 'Review', dayFromToday(134), FOLLOWING);
  await ann.enter('Title', 'Retro');
  for (const title of ['Retro', 'Review']) {
    if (title === 'Review') await ann.undo('“Retro” was updated');
    await eve.calendar('Day', dayFromToday(141));
    await eve.event(title).click();
    await expect(eve.button('Yes')).toHaveAttribute('aria-pressed', 'true');
    await expect(eve.panel.getByLabel('Reminder')).toHaveValue('10');
  }
  for (const office of [ann, eve, denver]) await office.close();
});
