// A room's day is that of its office. The node is in Brisbane, and the browser in Denver.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

test('an all-day event checks and books the room’s own day', async ({ browser }) => {
  const office = await Office.open(browser, nodes()[0]!);
  await office.post('/v1/resources', { name: 'Hall' });
  const studio = await office.post('/v1/resources', { name: 'Studio' });
  // In Denver, this is on the day before.
  await office.post('/v1/bookings', { resource: 'Hall', event: event('Breakfast', 5, '08:00', { timeZone: 'Australia/Brisbane' }) });
  await office.logIn();
  await office.calendar('Day', dayFromToday(5));
  await office.add(`Course ${dayFromToday(5)} all day`);

  await office.edit(office.event('Course'));
  const choice = office.panel.getByLabel('Room', { exact: true });
  await expect(choice).toContainText('Hall — booked');
  await choice.selectOption(studio.id);
  await expect(office.panel).toContainText('from midnight to midnight in Australia/Brisbane');
  await look(office.page, 'room-day');
  await office.save();
  const booked = async () => (await office.get('/v1/bookings?resource=Studio')).bookings;
  await expect.poll(booked).toMatchObject([{ start: `${dayFromToday(4)}T14:00:00Z`, end: `${dayFromToday(5)}T14:00:00Z` }]);

  await office.go('rooms');
  await expect(office.page.getByText('all-day bookings use Australia/Brisbane')).toBeVisible();
  await look(office.page, 'room-zones');
  await office.close();
});

test('a time that the clocks skip, or that no room can hold, adds no event', async ({ browser }) => {
  const office = await Office.open(browser, nodes()[0]!);
  const lab = await office.post('/v1/resources', { name: 'Lab' });
  await office.logIn();
  // In Denver, clocks go from 02:00 to 03:00 on the second Sunday of March.
  await office.calendar('Day', '2090-03-12');
  await office.page.getByLabel('Add an event').fill('Night shift 2090-03-12 9-10');
  await office.button('More options').click();
  await office.panel.getByLabel('Start time').fill('02:30');
  await office.button('Save').click();
  await expect(office.panel.getByRole('alert')).toContainText('The clocks change that day');
  await look(office.page, 'skipped-time');

  await office.panel.getByLabel('Start time').fill('09:00');
  await office.panel.getByLabel('Room', { exact: true }).selectOption(lab.id);
  await office.panel.getByLabel('End time').fill('09:00');
  await office.button('Save').click();
  await expect(office.page.getByText('it has no duration')).toBeVisible();
  expect((await office.get('/v1/events?from=2090-03-01')).events).toEqual([]);
  await office.close();
});
