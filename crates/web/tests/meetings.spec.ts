// Organizers' and attendees' tasks, across two offices.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

let core: Office;
let denver: Office;
let [ann, bob, carl] = [] as Office[] as [Office, Office, Office];

test.setTimeout(400_000);
test.beforeAll(async ({ browser }) => {
  [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
  // A failed test restarts the worker, and this runs again.
  for (const [office, name] of [[core, 'Ann'], [core, 'Carl'], [denver, 'Bob Lee'], [denver, 'Ben']] as const) await office.api.delete(`/v1/users/${name}`);
  [ann, bob, carl] = [await core.user('Ann'), await denver.user('Bob Lee'), await core.user('Carl', 'reader')];
  await expect.poll(async () => (await core.get('/v1/people')).people).toHaveLength(3);
});
test.afterAll(() => Promise.all([core, denver, ann, bob, carl].map((office) => office.close())));

const stored = async (words: string) => (await core.get(`/v1/search?words=${words}&version=working`)).events[0];
const attendees = (office: Office) => office.panel.getByRole('region', { name: 'Attendees' }).getByRole('listitem');

async function draft(office: Office, line: string, ...people: string[]) {
  await office.page.getByLabel('Add an event').fill(line);
  await office.button('More options').click();
  for (const words of people) {
    await office.enter('Invite attendees', words);
    await expect(office.panel.getByLabel('Invite attendees')).toHaveValue('');
  }
}

async function save(office: Office, title: string) {
  await office.button('Save').click();
  await expect(office.page.getByText(`“${title}” was added`)).toBeVisible();
  await expect(office.shown.locator('.draft')).toHaveCount(0);
}

test('people at any office are invited, respond, and are asked again after a move', async () => {
  await ann.calendar('Week', dayFromToday(2));
  await draft(ann, `Planning ${dayFromToday(2)} 10-11`, 'denver', 'carl', 'Eve@example.org');
  await expect(ann.panel).toContainText('only if your administrator has set up email');
  await ann.panel.getByLabel('Meeting link').fill('javascript:alert(1)');
  await ann.button('Save').click();
  await expect(ann.panel.getByRole('alert')).toContainText('must start with https://');
  await ann.panel.getByLabel('Meeting link').fill('https://example.org/meet');
  await look(ann.page, 'meeting-editor', true);
  await save(ann, 'Planning');

  // A viewer can respond too.
  await carl.go('today');
  const invitation = carl.page.getByRole('article', { name: 'Planning' });
  await expect(invitation).toContainText('Ann invited you');
  await look(carl.page, 'invitation', true);
  await invitation.getByRole('button', { name: 'Maybe' }).click();
  await expect(carl.page.getByText('You’re all caught up.')).toBeVisible();

  await bob.calendar('Week', dayFromToday(2));
  await expect(bob.event('Planning')).toHaveAccessibleName(/No response/);
  await bob.event('Planning').dblclick();
  await expect(bob.panel.getByRole('link', { name: 'Join meeting' })).toHaveAttribute('href', 'https://example.org/meet');
  await expect(bob.panel.getByRole('button', { name: /Delete|Edit/ })).toHaveCount(0);
  await bob.button('No').click();
  await expect(bob.button('No')).toHaveAttribute('aria-pressed', 'true');
  await bob.button('Yes').click();
  await expect(attendees(bob)).toHaveText([/Ann Core\s*Organizer/, /Bob Lee Denver\s*Accepted/, /Carl Core\s*Maybe/, /eve@example.org\s*No response/]);
  await look(bob.page, 'meeting-card', true);

  await ann.event('Planning').click();
  await expect(attendees(ann)).toHaveText([/Organizer/, /Accepted/, /Maybe/, /No response/]);
  await ann.button('Edit').click();
  await ann.button('Remove: eve@example.org').click();
  await ann.enter('Start time', '14:00');
  await expect(attendees(bob)).toHaveText([/Organizer/, /No response/, /No response/]);
  await expect(invitation).toContainText('2:00');
  await expect(ann.page.getByText('These removed guests get no mail, so tell them yourself: eve@example.org')).toBeVisible();
  await look(ann.page, 'removed-guest');
});

test('one occurrence of a series is declined, and a response is undone', async () => {
  await ann.calendar('List', dayFromToday(10));
  await draft(ann, `Retro weekly from ${dayFromToday(10)} at 9`, 'bob');
  await save(ann, 'Retro');
  await bob.go('today');
  await bob.page.getByRole('article', { name: 'Retro' }).getByRole('button', { name: 'Yes' }).click();
  await bob.calendar('List', dayFromToday(10));
  await expect(bob.event('Retro').last()).toContainText('Accepted');
  await bob.event('Retro').nth(1).click();
  await bob.button('No').click();
  await bob.button('This event').click();
  await expect(bob.event('Retro')).toContainText(['Accepted', 'Declined', 'Accepted']);
  await bob.undo('“Retro”: Declined');
  await expect(bob.event('Retro').nth(1)).toContainText('Accepted');
});

test('My calendar is the default and has only my events, and a link to another’s event still opens', async () => {
  await core.post('/v1/events', event('Not mine', 45, '09:00', { uid: 'not-mine' }));
  await ann.page.goto('/');
  await ann.go('calendar');
  await expect(ann.button('My calendar')).toHaveAttribute('aria-pressed', 'true');
  await ann.calendar('Day', dayFromToday(45));
  await ann.add('Mine at 11');
  await expect(ann.event('Not mine')).toHaveCount(0);
  await ann.button('Everyone').click();
  await expect(ann.event('Not mine')).toBeVisible();
  await ann.button('My calendar').click();
  await expect(ann.event('Not mine')).toHaveCount(0);
  await ann.page.keyboard.press('/');
  await ann.page.keyboard.type('not mine');
  await ann.page.getByRole('link', { name: /^Not mine/ }).click();
  await expect(ann.panel.getByRole('heading')).toHaveText('Not mine');
  await ann.button('Close').click();
  await ann.button('My calendar').click();
});

test('Find a time has a row for each attendee, and offers only times when all are free', async () => {
  const day = dayFromToday(8);
  await bob.calendar('Day', day);
  await draft(bob, 'Therapy 7-10');
  await bob.panel.getByLabel('Visibility').selectOption('private');
  await save(bob, 'Therapy');
  await expect(bob.event('Therapy').locator('[data-icon=lock]')).toBeVisible();
  await ann.calendar('Day', day);
  await ann.add('Errand 10-12');
  await draft(ann, 'Sync 9-10', 'bob', 'carl', 'eve@example.org');
  await ann.button('Find a time').click();
  const dialog = ann.page.getByRole('dialog');
  await expect(dialog.getByRole('group', { name: 'bob-lee' }).getByRole('button')).toHaveAccessibleName(/^Busy, 7:00.AM – 10:00/);
  await expect(dialog.locator('.line .name')).toHaveText(['Ann', 'bob-lee', 'Carl', 'eve@example.org', 'All attendees']);
  await expect(dialog.getByRole('group', { name: 'eve@example.org' })).toContainText('Availability unknown');
  await look(ann.page, 'find-a-time-people', true);
  await dialog.getByRole('button', { name: /^Everyone is free/ }).first().click();
  await expect(ann.panel.getByLabel('Start time')).toHaveValue('12:00');
  await save(ann, 'Sync');
  await ann.undo('“Sync” was added');
  await expect(ann.event('Sync')).toHaveCount(0);
});

test('a reminder is personal, and appears when it is due', async () => {
  await ann.calendar('Day', dayFromToday(3));
  await draft(ann, 'Audit 9-10', 'bob');
  await ann.panel.getByLabel('Reminder').selectOption('10 minutes before');
  await save(ann, 'Audit');
  await bob.calendar('Day', dayFromToday(3));
  await bob.event('Audit').click();
  await expect(bob.panel.getByLabel('Reminder')).toHaveValue('');
  await bob.panel.getByLabel('Reminder').selectOption('7 days before');
  await expect(bob.page.getByRole('log')).toContainText('Reminder: “Audit”');
  await ann.event('Audit').click();
  await expect(ann.panel.getByLabel('Reminder')).toHaveValue('10');
  await expect(ann.page.getByRole('log')).not.toContainText('Reminder: “Audit”');
  expect((await stored('audit')).event.alerts).toBeUndefined();
});

test('Today asks only the person who lost the room', async () => {
  const dora = await denver.user('Dora');
  await core.post('/v1/resources', { name: 'Hall' });
  await bob.calendar('Day', dayFromToday(5));
  await core.post('/v1/bookings', { resource: 'Hall', event: event('Concert', 5, '10:00') });
  await expect.poll(async () => (await denver.get('/v1/bookings')).bookings).toHaveLength(1);
  await bob.page.reload();
  await draft(bob, 'Chess 10-11');
  await bob.panel.getByLabel('Room').selectOption({ index: 1 });
  await bob.save();
  await expect(bob.page.getByRole('dialog', { name: 'Check these effects' })).toContainText(/Hall is taken at .*; it is free from/);
  expect((await core.get('/v1/search?words=chess')).events).toEqual([]);
  await bob.choose('Continue anyway');
  await expect.poll(async () => (await core.get('/v1/bookings?state=displaced')).bookings).toHaveLength(1);
  await bob.go('today');
  await expect(bob.page.getByRole('article', { name: 'Chess' })).toContainText('needs a room');
  await dora.go('today');
  await expect(dora.page.getByText('You’re all caught up.')).toBeVisible();
  await expect(dora.page.getByText(/Chess|waiting on others/)).toHaveCount(0);
  await dora.close();
});

test('an event is scheduled in another time zone', async () => {
  await ann.calendar('Day', dayFromToday(6));
  await expect(ann.shown.locator('.zone')).toHaveText(/^M[SD]T$/);
  await draft(ann, 'Briefing 11-12');
  await ann.button('Time zone: Mountain Time').click();
  await ann.panel.getByLabel('Time zone').selectOption('America/New_York');
  await expect(ann.panel.getByLabel('Start time')).toHaveValue('11:00');
  await expect(ann.panel).toContainText(/Your time: .*9:00.AM – 10:00/);
  await save(ann, 'Briefing');
  expect((await stored('briefing')).event).toMatchObject({ start: at(6, '11:00'), timeZone: 'America/New_York' });
  await ann.event('Briefing').click();
  await expect(ann.panel).toContainText(/9:00.AM – 10:00.AM Mountain Time \(11:00.AM Eastern Time\)/);
  await ann.button('Edit').click();
  await ann.button('Time zone: Eastern Time').click();
  await ann.panel.getByLabel('Time zone').selectOption('America/Los_Angeles');
  await ann.save();
  await expect.poll(async () => (await stored('briefing')).event).toMatchObject({ start: at(6, '11:00'), duration: 'PT1H', timeZone: 'America/Los_Angeles' });
});

test('a colleague with an email address is no outsider', { tag: '@slow' }, async () => {
  await denver.post('/v1/users', { name: 'Ben', addresses: ['ben@example.org'] });
  await expect.poll(async () => (await core.get('/v1/people?words=ben')).people).toHaveLength(1);
  const note = ann.panel.getByText('People outside your offices');
  await ann.calendar('Day', dayFromToday(7));
  // The outsider's address is part of the colleague's.
  await draft(ann, 'Intro 9-10', 'ben', 'en@example.org');
  await expect(note).toBeVisible();
  await ann.button('Remove: en@example.org').click();
  await expect(note).toBeHidden();
  await save(ann, 'Intro');
});

test('deleting a meeting asks once, whether or not it recurs', { tag: '@slow' }, async () => {
  const day = dayFromToday(9);
  await ann.calendar('Day', day);
  for (const [title, when, choice] of [['Standup', `weekly from ${day}`, 'All events'], ['Kickoff', day, 'Delete']] as const) {
    await draft(ann, `${title} ${when} at 15:00`, 'bob');
    await save(ann, title);
    await ann.event(title).click();
    await ann.button('Delete').click();
    await expect(ann.page.getByRole('dialog')).toContainText('This affects all attendees');
    await ann.choose(choice);
    await expect(ann.notice(`“${title}” was deleted`)).toBeVisible();
  }
});
