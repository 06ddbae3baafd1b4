// Guided setup of integrations, against the mocks in tests/standins and a real CalDAV server.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

const servers = JSON.parse(process.env.FASTI_SERVERS!) as Record<'microsoft' | 'google' | 'caldav', string>;
const MAILBOX = 'office@example.org';

let core: Office;

test.setTimeout(300_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'GYM', title: 'Gym hours', start_date: '2031-03-03' } });
  await core.logIn();
  await core.go('systems');
  await core.button('Add integration').click();
});
test.afterEach(() => core.close());

const choose = (service: RegExp) => core.page.getByRole('button', { name: service }).click();
const fill = (label: string, value: string) => core.page.getByLabel(label, { exact: true }).fill(value);
const remoteEvents = async (url: string) => (await fetch(url, { headers: { authorization: 'Bearer person' } })).text();

/** Saves the edit form, which tests the new credentials. */
async function reconnect(name: string, change: () => Promise<void>, state: string) {
  const card = core.page.getByRole('article', { name });
  await card.getByRole('button', { name: 'Edit' }).click();
  await change();
  const tested = core.page.waitForResponse(/\/test$/);
  await core.choose('Save');
  await tested;
  await expect(card.locator('.badge').first()).toHaveText(state);
}

async function preview() {
  await core.button('Preview sync').click();
  await expect(core.page.getByText('Add to the other calendar: 1')).toBeVisible();
}

async function connect(name: string) {
  await core.button('Connect').click();
  await expect(core.page.getByText(`${name} is connected.`)).toBeVisible();
  await expect.poll(() => core.get(`/v1/subscriptions/${name}`)).toMatchObject({ state: 'active', confirmed: 1, pending: 0 });
}

test('Outlook is previewed without changes, and then gets the policies', async () => {
  const { page } = core;
  const events = `${servers.microsoft}/v1.0/users/${MAILBOX}/calendar/events`;
  await choose(/^Outlook/);
  await page.getByText('Advanced').click();
  await fill('API endpoint', servers.microsoft);
  await fill('Token endpoint', `${servers.microsoft}/token`);
  await fill('Directory (tenant) ID', 'denver');
  await fill('Application (client) ID', 'fasti');
  await fill('Client secret', 'wrong');
  await fill('Mailbox', MAILBOX);
  await expect(page.locator('code.secret')).toContainText(`Set-Mailbox '${MAILBOX}'`);
  await core.button('Preview sync').click();
  await expect(page.getByRole('alert')).toBeVisible();
  await fill('Client secret', 'secret');
  await preview();
  await look(page, 'outlook', true);
  expect(await remoteEvents(events)).not.toContain('Gym hours');
  // Other settings need another preview.
  await page.getByLabel('Sync direction').selectOption('Two-way');
  await preview();
  await connect('Outlook');
  expect(await remoteEvents(events)).toContain('Gym hours');
  await reconnect('Outlook', () => fill('Client secret', 'expired'), 'Test failed');
  await reconnect('Outlook', () => fill('Client secret', 'secret'), 'Up to date');
});

test('Google takes the downloaded key file', async () => {
  const { page } = core;
  const upload = (content: string) => page.getByLabel('Key file').setInputFiles({ name: 'key.json', mimeType: 'application/json', buffer: Buffer.from(content) });
  await choose(/^Google/);
  await page.getByText('Advanced').click();
  await fill('API endpoint', servers.google);
  await upload('{"web": {}}');
  await expect(page.getByRole('alert')).toContainText('not a service account key');
  const key = await remoteEvents(`${servers.google}/control/key`);
  await upload(key);
  await expect(page.locator('code.secret')).toHaveText((JSON.parse(key) as { client_email: string }).client_email);
  await fill('Calendar ID', MAILBOX);
  await preview();
  await look(page, 'google', true);
  await connect('Google');
  expect(await remoteEvents(`${servers.google}/calendar/v3/calendars/${MAILBOX}/events`)).toContain('Gym hours');
  await reconnect('Google', () => upload(key), 'Up to date');
});

test('a CalDAV server takes an ordinary address, user name and password', async () => {
  const { host, username, password } = new URL(servers.caldav);
  await choose(/^CalDAV/);
  await fill('Server address', `http://${host}`);
  await fill('Username', username);
  await fill('Password', decodeURIComponent(password));
  await fill('Name', 'Town');
  await preview();
  await connect('Town');
  await expect(core.page.getByRole('article', { name: 'Town' })).not.toContainText(password);
  await reconnect('Town', () => fill('Password', 'wrong').then(() => look(core.page, 'edit-caldav', true)), 'Test failed');
  await reconnect('Town', () => fill('Password', decodeURIComponent(password)), 'Up to date');
});

test('a feed is followed, although its URL does not end in .ics', async () => {
  const lines = ['BEGIN:VCALENDAR', 'VERSION:2.0', 'BEGIN:VEVENT', 'UID:july', 'SUMMARY:Fireworks', 'DTSTART;VALUE=DATE:20310704', 'END:VEVENT', 'END:VCALENDAR', ''];
  const server = createServer((_, response) => response.setHeader('content-type', 'text/calendar').end(lines.join('\r\n')));
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  try {
    await choose(/^Calendar feed/);
    await fill('URL', `http://127.0.0.1:${(server.address() as AddressInfo).port}/holidays`);
    await fill('Name', 'Holidays');
    await core.button('Connect').click();
    await core.calendar('Day', '2031-07-04');
    await expect(core.event('Fireworks')).toBeVisible();
  } finally {
    server.close();
  }
});
