// Rooms by office, integrations, subscription links, sign-offs in calendars, and the end of a user's access.

import { createHmac } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import { expect, test, type Page } from '@playwright/test';
import type { Booking, Resource } from '../src/lib/answers';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

let core: Office;
let denver: Office;

test.beforeEach(async ({ browser }) => {
  [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
  await denver.logIn();
});
test.afterEach(() => Promise.all([core.close(), denver.close()]));

test('rooms are listed by office, and a free room is one of ours', async () => {
  const { page } = denver;
  // Only offices that are cut off can give two rooms one name.
  await core.cut(denver);
  for (const name of ['Back Bay', 'Hall']) await core.post('/v1/resources', { name });
  for (const name of ['Hall', 'Summit']) await denver.post('/v1/resources', { name });
  await core.cut();
  await expect.poll(async () => (await denver.get('/v1/resources')).resources, { timeout: 40_000 }).toHaveLength(4);
  const rooms = async (title: string) => (await denver.get('/v1/bookings')).bookings.filter((it: Booking) => it.title === title).map((it: Booking) => it.resource);
  const [hall, summit, backBay] = (await denver.get('/v1/resources')).resources.map(({ id }: Resource) => id);
  await denver.post('/v1/bookings', { resource: summit, event: event('Board', 1, '14:00') });

  await denver.calendar('Day', dayFromToday(1));
  // The page learns of the new rooms later than its node. Until then, a room's name is part of the title.
  await page.getByLabel('Add an event').fill('Visit tomorrow 1pm in Back Bay');
  await expect(page.getByRole('button', { name: /^Back Bay \(Core\)/ })).toBeVisible();
  for (const [line, room] of [['Chess tomorrow 10am in Hall', hall], ['Planning tomorrow 10am in a free room', summit], ['Visit tomorrow 1pm in Back Bay', backBay]]) {
    await denver.add(line);
    await expect.poll(() => rooms(line.split(' ')[0])).toEqual([room]);
  }
  await expect(denver.event('Visit')).toContainText('Back Bay (Core)');
  await page.getByLabel('Add an event').fill('Lunch tomorrow 10am in a free room');
  await denver.button('No rooms available at this office').click();
  const choice = denver.panel.getByLabel('Room', { exact: true });
  await expect(choice.locator('optgroup[label="Denver"]:first-of-type option')).toHaveText([/^Hall — booked/, /^Summit — booked/]);
  await expect(choice.locator('optgroup[label="Core"] option')).toHaveText(['Back Bay — available', 'Hall — available']);
  await choice.selectOption(backBay);
  await expect(choice.locator('option:checked')).toHaveText('Back Bay (Core)');
  await look(page, 'room-choice');

  await denver.go(`rooms/${dayFromToday(1)}`);
  await expect(page.locator('.rooms .name')).toHaveText(['At Denver', 'Hall', 'Summit', 'At Core', 'Back Bay', 'Hall']);
  await look(page, 'rooms-by-office', true);
});

test('a mistyped webhook shows its failed test, and keeps its secret when it is corrected', async () => {
  const { page } = denver;
  const accepted: { signed: string; signature: string }[] = [];
  // The node closes idle connections first, so that no attempt fails on one that is closing.
  const receiver = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    let body = '';
    request.on('data', (chunk) => (body += chunk)).on('end', () => {
      const { method, url, headers } = request;
      if (method !== 'POST' || url !== '/hook?key=1') return void response.writeHead(404).end();
      accepted.push({ signed: `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`, signature: String(headers['webhook-signature']) });
      response.end();
    });
  });
  await new Promise<void>((done) => receiver.listen(0, '127.0.0.1', done));
  try {
    const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    await denver.go('systems');
    await denver.button('Add integration').click();
    await page.getByRole('button', { name: /^Webhook/ }).click();
    await page.getByLabel('URL').fill(`${origin}/hok?key=1`);
    await page.getByLabel('Name', { exact: true }).fill('CRM');
    await page.getByLabel('Include current and upcoming events').uncheck();
    await page.getByLabel('Fasti calendar').selectOption('default');
    await denver.button('Connect').click();
    const secret = await page.locator('code.secret').innerText();
    const card = page.getByRole('article', { name: 'CRM' });
    await expect(card).toContainText(/Test failed.*404/s);
    await expect(card).not.toContainText('Up to date');
    await denver.go('network');
    await expect(page.getByRole('region', { name: 'Network health' })).toContainText(/CRM Failing.*404/s);

    await denver.go('systems');
    await look(page, 'test-failed');
    await card.getByRole('button', { name: 'Edit' }).click();
    await look(page, 'edit-integration', true);
    await page.getByLabel('URL').fill('nonsense');
    await denver.choose('Save');
    await expect(page.getByRole('dialog').getByRole('alert')).toContainText('https://');
    await page.getByLabel('URL').fill(`${origin}/hook?key=1`);
    await denver.choose('Save');
    await denver.dismiss('CRM is connected.');
    await expect(card).toContainText('Up to date');
    // Standard Webhooks, "Signature scheme"
    const { signed, signature } = accepted[0]!;
    expect(signature).toBe(`v1,${createHmac('sha256', Buffer.from(secret.slice('whsec_'.length), 'base64')).update(signed).digest('base64')}`);

    // The form cannot show the query, which must survive other changes.
    await card.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Name', { exact: true }).fill('CRM 2');
    await page.getByLabel('Fasti calendar').selectOption('Policies');
    await denver.choose('Save');
    await page.getByRole('article', { name: 'CRM 2' }).getByRole('button', { name: 'Test' }).click();
    await denver.dismiss('CRM 2 is connected.');
    expect(await denver.get('/v1/subscriptions/CRM%202')).toMatchObject({ calendars: ['policies'], kind: 'webhook' });
  } finally {
    receiver.close();
  }
});

test('a folder that gets an HTTP URL is asked for its kind', { tag: '@slow' }, async () => {
  const { page } = denver;
  const folder = test.info().outputPath('folder');
  mkdirSync(folder, { recursive: true });
  await denver.post('/v1/subscriptions', { name: 'Folder', callback_url: pathToFileURL(folder).href });
  await denver.go('systems');
  await page.getByRole('article', { name: 'Folder' }).getByRole('button', { name: 'Edit' }).click();
  await page.getByLabel('URL').fill(`${process.env.FASTI_CLOSED_ORIGIN}/hook`);
  await denver.choose('Save');
  await page.getByRole('radio', { name: /^Webhook/ }).check();
  await expect(page.getByRole('dialog')).not.toContainText('--kind');
  await look(page, 'integration-kind');
  await denver.choose('Save');
  await expect.poll(async () => (await denver.get('/v1/subscriptions/Folder')).kind).toBe('webhook');
  await denver.api.delete('/v1/subscriptions/Folder');
});

test('a subscription link has the sign-offs, which the web calendar shows once', async () => {
  const due = dayFromToday(2);
  await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'MEALS', title: 'Meals', start_date: dayFromToday(9), 'fasti:implement_by': due } });
  const dana = await denver.user('Dana', 'staff');
  for (const view of ['Day', 'List'] as const) {
    await dana.calendar(view, due);
    await expect(dana.shown.getByText('Sign-off due: Meals')).toHaveCount(1);
  }
  for (const session of [denver, dana]) {
    const link = session.page.getByRole('region', { name: 'Outlook and Google Calendar' }).locator('code');
    await session.go('apps');
    await session.button('Create link').click();
    let url = await link.innerText();
    expect(await (await fetch(url)).text()).toContain('SUMMARY:Sign-off due: Meals');
    if (session === dana) {
      await look(dana.page, 'subscription-link', true);
      await dana.page.reload();
      await dana.button('Replace link').click();
      await dana.choose('Replace link');
      await link.waitFor();
      expect((await fetch(url)).status).toBe(404);
      url = await link.innerText();
    }
    await session.button('Revoke').click();
    await session.choose('Remove');
    await expect(link).toBeHidden();
    expect((await fetch(url)).status).toBe(404);
  }
  await dana.close();
});

test('a policy names a late integration until everything is resent', async () => {
  const { page } = denver;
  const receiver = createServer({ keepAliveTimeout: 60_000 }, (request, response) => request.resume().on('end', () => response.end()));
  await new Promise<void>((done) => receiver.listen(0, '127.0.0.1', done));
  try {
    await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'TRAVEL', title: 'Travel', start_date: dayFromToday(0) } });
    await denver.go('systems');
    await denver.button('Add integration').click();
    await page.getByRole('button', { name: /^Webhook/ }).click();
    await page.getByLabel('URL').fill(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`);
    await page.getByLabel('Name', { exact: true }).fill('Payroll');
    await page.getByLabel('Include current and upcoming events').uncheck();
    await denver.button('Connect').click();
    await expect(page.getByText('Payroll is connected.')).toBeVisible();

    await core.logIn();
    await core.go('policies/TRAVEL');
    const warning = core.page.getByText('Payroll at Denver was added or changed after this version');
    await expect(warning).toBeVisible();
    await look(core.page, 'missing-system');

    await page.getByRole('article', { name: 'Payroll' }).getByRole('button', { name: 'Resend…' }).click();
    await page.getByLabel('Everything').check();
    await denver.choose('Resend');
    await expect(denver.notice('Resending')).toContainText(/\d+ events? to Payroll/);
    await expect(warning).toBeHidden();
  } finally {
    receiver.close();
  }
});

test('an integration is up to date only when the node says so, at both offices', { tag: '@slow' }, async () => {
  const { page } = denver;
  // Denver's own policy would be delivered after all, once Core acknowledges it.
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'EARLY', title: 'Early', start_date: '2090-01-01' } });
  await expect.poll(async () => (await denver.api.get('/v1/policies/EARLY')).ok()).toBe(true);
  for (const { name } of (await denver.get('/v1/subscriptions')).subscriptions) await denver.api.delete(`/v1/subscriptions/${name}`);
  await denver.post('/v1/subscriptions', { name: 'Archive', callback_url: `file://${denver.node.dir}`, start: 'now' });
  await core.logIn();
  await core.go('systems');
  const row = core.page.getByRole('row', { name: /^Archive/ });
  await expect(row).toContainText('May be missing policies');

  await denver.go('network');
  const meter = page.locator('.map dl > div', { hasText: 'integrations' });
  await expect(meter).toContainText(/Up to date\s*0 of 1/);
  await expect(page.getByRole('region', { name: 'Network health' })).toContainText(/Archive Missing policies/);
  await look(page, 'network-missing');
  await denver.go('systems');
  const card = page.getByRole('article', { name: 'Archive' });
  await expect(card).toContainText('Missing policies');
  await expect(card).not.toContainText('Up to date');
  await look(page, 'integration-missing', true);
  await expect(card.getByRole('link', { name: 'EARLY' })).toBeVisible();
  const { systems } = await denver.get('/v1/systems');
  for (const { policy } of systems[0].missing_policies) await denver.button(`Resend: ${policy}`).click();
  await expect(card).toContainText('Up to date');

  await card.getByRole('button', { name: 'Pause' }).click();
  await expect(row).toContainText('Paused');
  await expect(card).not.toContainText('Up to date');
  await look(core.page, 'integrations-elsewhere');
  await denver.go('network');
  await expect(meter).toContainText(/Up to date\s*0 of 1/);
  await denver.api.delete('/v1/subscriptions/Archive');
});

test('Ctrl+Z removes no user or integration, and does not reach past an import', async () => {
  const { page } = denver;
  async function expectFinal() {
    await page.getByRole('main').focus();
    await page.keyboard.press('Control+z');
    await denver.dismiss('Your last change can’t be undone.');
  }
  await denver.calendar('Week');
  await denver.add('Kickoff today 9am');
  await denver.go('import');
  await page.locator('input[type=file]').setInputFiles({ name: 'fair.csv', mimeType: 'text/csv', buffer: Buffer.from('Subject,Start Date\nFair,2090-06-01') });
  await denver.button('Import now').click();
  await page.getByText('Import complete').waitFor();
  await expectFinal();

  await denver.go('start');
  await page.getByLabel('Username').fill('Uma');
  await denver.button('Add user').click();
  await denver.notice('Uma was added').waitFor();
  await expectFinal();
  await page.getByRole('button', { name: /^Webhook/ }).click();
  await page.getByLabel('URL').fill(`${process.env.FASTI_CLOSED_ORIGIN}/hook`);
  await page.getByLabel('Name', { exact: true }).fill('Stockroom');
  await denver.button('Connect').click();
  await page.getByText('Stockroom is not responding').waitFor();
  await expectFinal();

  await expect(denver.notice(/^(Uma|Stockroom) was added/).getByRole('button', { name: 'Undo' })).toHaveCount(0);
  expect((await denver.get('/v1/users')).users).toContainEqual(expect.objectContaining({ name: 'Uma' }));
  expect((await denver.get('/v1/search?words=Kickoff')).events[0].event).not.toHaveProperty('status');
  expect((await denver.api.delete('/v1/subscriptions/Stockroom')).ok()).toBe(true);
});

test('a disabled user sees nothing more, in any tab, and the browser keeps no answer', async () => {
  await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'CUTS', title: 'Planned layoffs', start_date: '2090-01-01', 'fasti:review': 'draft' } });
  const storedAnswers = (page: Page) =>
    page.evaluate(async () => {
      const result = <T>(request: IDBRequest<T>) => new Promise<T>((done) => (request.onsuccess = () => done(request.result)));
      return result((await result(indexedDB.open('fasti'))).transaction('answers').objectStore('answers').count());
    });
  /** Records whether the draft is ever drawn. */
  const watch = () => new MutationObserver(() => document.body?.textContent.includes('layoffs') && (window.name = 'shown')).observe(document, { subtree: true, childList: true, characterData: true });

  for (const isOpen of [true, false]) {
    const name = isOpen ? 'Dee' : 'Eli';
    const user = await denver.user(name);
    await user.go('policies/CUTS');
    await user.page.getByRole('heading', { name: /Planned layoffs/ }).waitFor();
    await expect.poll(() => storedAnswers(user.page)).toBeGreaterThan(0);
    if (!isOpen) await user.page.goto('about:blank');
    await denver.api.patch(`/v1/users/${name}`, { data: { disabled: true } });
    if (isOpen) {
      await expect(user.page.getByRole('alert')).toContainText('Your session has expired');
      await user.page.keyboard.press('Escape');
      await expect(user.page.locator('html')).not.toContainText('layoffs');
      await look(user.page, 'access-ended', true);
    }

    const tab = await user.page.context().newPage();
    await tab.addInitScript(watch);
    await tab.goto('/#/policies/CUTS');
    await tab.getByRole('heading', { name: 'Sign in to Fasti' }).waitFor();
    await expect.poll(() => storedAnswers(tab)).toBe(0);
    expect(await tab.evaluate(() => window.name)).toBe('');
    await user.close();
  }
});

test('a used sign-in link says so', { tag: '@slow' }, async () => {
  const { path } = await core.post('/v1/session/link', {});
  await core.api.post('/v1/session', { data: { code: path.split('/').at(-1) } });
  await core.page.goto(path as string);
  await expect(core.page.getByRole('alert')).toContainText('This sign-in link has expired or was already used');
  await look(core.page, 'used-link');

  await core.logIn();
  await core.page.goto(path as string);
  await expect(core.notice('This sign-in link has expired')).toBeVisible();
  await expect(core.page.getByRole('navigation', { name: 'Views' })).toBeVisible();
});
