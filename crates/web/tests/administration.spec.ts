// Settings for mail, users, tokens, invitations, retention and policy rules.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes, slow } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

const field = (label: string) => core.page.getByLabel(label, { exact: true });
const publish = (policy_id: string, more = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: dayFromToday(-30), ...more } });

const keep = async (data: object) => expect((await core.api.put('/v1/retention', { data })).ok()).toBe(true);
const dialog = () => core.page.getByRole('dialog').last();

/** Drops the page's next write to a path: before it reaches the node, or only its answer. */
async function cutOnce(path: string, when: 'before' | 'after') {
  let isCut = false;
  await core.page.route(`**${path}*`, async (route) => {
    const isWrite = route.request().method() !== 'GET' && !route.request().postDataJSON()?.dry_run;
    if (isCut || !isWrite) return route.fallback();
    isCut = true;
    if (when === 'after') await route.fetch({ headers: { ...route.request().headers(), origin: core.node.http } });
    await route.abort();
  });
}

/** An SMTP server (RFC 5321) that accepts one login (RFC 4616), and records the lines that it receives. */
async function mailServer(user: string, password: string) {
  const lines: string[] = [];
  const server = createServer((socket) => {
    let isData = false;
    const reply = (text: string) => socket.write(`${text}\r\n`);
    reply('220 ready');
    createInterface(socket).on('error', () => {}).on('line', (line) => {
      lines.push(line);
      if (isData && line !== '.') return;
      isData = line === 'DATA';
      if (line.startsWith('EHLO')) reply('250-localhost\r\n250 AUTH PLAIN');
      else if (line.startsWith('AUTH')) reply(line.endsWith(btoa(`\0${user}\0${password}`)) ? '235 ok' : '535 wrong password');
      else reply(isData ? '354 go on' : line === 'QUIT' ? '221 bye' : '250 ok');
    });
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { lines, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('mail is set up, and reaches a user at the address from Settings', async () => {
  const { page } = core;
  const { lines, host } = await mailServer('calendar@example.org', 'p@ss:/word');
  await core.go('users');
  await field('Username').fill('Dana');
  await field('Email').fill('old@example.org');
  await field('Role').selectOption('Editor');
  await core.button('Add user').click();
  await core.dismiss('Dana was added');
  await core.button('Edit: Dana').click();
  await expect(field('Email addresses')).toHaveValue('old@example.org');
  await field('Email addresses').fill('dana');
  await core.choose('Save');
  await expect(page.getByRole('dialog').getByRole('alert')).toBeVisible();
  await field('Email addresses').fill('dana@example.org, old@example.org');
  await field('Responsible for sign-offs').check();
  await look(page, 'edit-user', true);
  await core.choose('Save');
  await core.dismiss('was updated');
  await look(page, 'users');

  await core.go('mail');
  for (const [label, value] of Object.entries({ 'SMTP server': host, Username: 'calendar@example.org', Password: 'wrong', 'Sender address': 'calendar@example.org' })) await field(label).fill(value);
  await core.button('Save and test').click();
  await expect(page.getByRole('alert')).toContainText('wrong password');
  await core.button('Change server or password').click();
  await look(page, 'mail', true);
  await field('Password').fill('p@ss:/word');
  await core.button('Save and test').click();
  await core.dismiss('accepts mail');
  // Other changes keep the password.
  await page.reload();
  await page.getByLabel('at most one').check();
  await core.button('Save and test').click();
  await core.dismiss('accepts mail');
  expect((await core.get('/v1/subscriptions')).subscriptions).toMatchObject([{ options: { daily: true, duties: true } }]);
  await publish('Meals', { 'fasti:implement_by': dayFromToday(-3) });
  await expect.poll(() => lines, { timeout: 60_000 }).toEqual(expect.arrayContaining(['RCPT TO:<dana@example.org>', 'Subject: Sign-off overdue: Meals']));
});

test('a token is created and revoked', async () => {
  await core.go('tokens');
  await field('Name').fill('hr');
  await core.page.getByLabel('Days until').fill('30');
  await core.button('Create token').click();
  const headers = { authorization: `Bearer ${await core.page.locator('code.secret').innerText()}` };
  const status = async () => (await core.api.get('/v1/policies', { headers })).status();
  expect(await status()).toBe(200);
  await expect(core.page.getByRole('listitem')).toContainText('Read only · Expires');
  await look(core.page, 'tokens', true);
  await core.button('Remove: hr').click();
  await core.choose('Remove');
  await expect.poll(status).toBe(401);
});

test('legal holds are placed on what a search finds, and released', async () => {
  const { page } = core;
  const holds = async () => (await core.get('/v1/status')).kept;
  await publish('FEES', { title: 'Park fees' });
  await core.go('holds');
  await field('Reason').fill('Audit');
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await field('Records to keep').selectOption('One policy or event');
  await field('Search by title or policy number').fill('FESS');
  await field('Reason').fill('Case 12');
  await core.button('Place hold').click();
  await expect(page.getByRole('alert')).toContainText('Choose a policy or an event');
  await field('Search by title or policy number').fill('FEES');
  await page.getByRole('radio', { name: /^Park fees/ }).check();
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await expect(page.getByRole('list', { name: 'Legal holds' }).getByRole('listitem')).toContainText(['Audit', 'Park fees Case 12']);
  await look(page, 'holds', true);
  await field('Reason').fill('Case 13');
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await core.button('Release hold: Park fees, Case 13').click();
  await expect(dialog()).toContainText('These holds remain: Case 12');
  await core.choose('Release hold');
  await core.button('Release hold: Policies, Audit').click();
  await core.choose('Release hold');
  await expect.poll(holds).toMatchObject([{ event: 'policy-FEES', holds: ['Case 12'] }]);
});

test('a colleague’s confidential event is held by its time, without its text', async () => {
  const kim = await core.user('Kim');
  const olga = await core.user('Olga', 'operator');
  const headers = { origin: core.node.http, 'x-requested-with': 'fasti' };
  const write = (uid: string, data: object) => kim.page.request.put(`/v1/events/${uid}`, { headers, data });
  const secret = { privacy: 'secret', timeZone: 'Asia/Tokyo' };
  await expect(await write('k1', event('Grievance', 0, '09:00', { ...secret, start: '2090-03-05T09:00:00' }))).toBeOK();
  await expect(await write('k2', event('Grievance', 0, '09:00', { ...secret, start: '2090-03-06T14:00:00' }))).toBeOK();

  await olga.go('holds');
  await olga.page.getByLabel('Records to keep').selectOption('One private event of a user');
  await olga.page.getByLabel('User', { exact: true }).selectOption('Kim');
  const start = olga.page.getByLabel('Start of the event');
  await expect(start.getByRole('option')).toHaveText(['', /Mar 6, 2090.*2:00.PM Asia\/Tokyo/, /Mar 5, 2090.*9:00.AM Asia\/Tokyo/]);
  await start.selectOption({ index: 2 });
  await olga.page.getByLabel('Reason').fill('Case 14');
  await olga.button('Place hold').click();
  await olga.dismiss('is on hold');
  await expect(olga.page.getByRole('list', { name: 'Legal holds' })).toContainText('Event that you can’t read (k1) Case 14');
  await look(olga.page, 'private-hold', true);
  expect(await (await write('k1', event('Lunch', 0, '09:00', secret))).text()).toContain('legal hold');

  await olga.page.getByRole('button', { name: /^Release hold.*Case 14/ }).click();
  await olga.page.getByRole('dialog').waitFor();
  await expect(olga.page.locator('body')).not.toContainText('Grievance');
  await olga.choose('Release hold');
  await olga.dismiss('was released');
  await expect(await write('k1', event('Lunch', 0, '09:00', secret))).toBeOK();
  await Promise.all([kim.close(), olga.close()]);
});

test('a period is set, and a release says what it erases, also after a colleague’s change', async () => {
  const { page } = core;
  const exists = async (uid: string) => (await core.api.get(`/v1/events/${uid}`)).ok();
  await core.post('/v1/events', [event('Old hearing', -800, '09:00', { uid: 'hearing' }), event('Old picnic', -800, '12:00', { uid: 'picnic' })]);
  await core.go('holds');
  await field('Records to keep').selectOption('One policy or event');
  await field('Search by title or policy number').fill('hearing');
  await page.getByRole('radio', { name: /^Old hearing/ }).check();
  await field('Reason').fill('Lawsuit');
  await core.button('Place hold').click();
  await core.dismiss('“Old hearing” is on hold');

  await core.button('Edit: Calendar').click();
  await field('Erase after a period').check();
  await field('Months after the end').fill('12');
  await look(page, 'period', true);
  await core.choose('Preview');
  await expect(dialog()).toContainText('permanently erases 1 record');
  await expect(dialog().getByRole('listitem')).toHaveText(['Old picnic']);
  await cutOnce('/v1/retention', 'before');
  await core.choose('Set period');
  await expect(dialog().getByRole('alert')).toContainText('Can’t connect');
  expect((await core.get('/v1/status')).kept).not.toContainEqual(expect.objectContaining({ months: 12 }));
  await core.choose('Preview');
  await core.choose('Set period');
  await expect(page.getByRole('list', { name: 'Retention periods' })).toContainText('Erased after 12 months');

  await keep({ event: 'hearing', hold: 'Appeal' });
  await core.button('Release hold: Old hearing, Appeal').waitFor();
  await core.button('Release hold: Old hearing, Lawsuit').click();
  await expect(dialog()).toContainText('These holds remain: Appeal');
  await expect(dialog()).not.toContainText(/erases.*Old hearing/s);
  await keep({ event: 'hearing', release: 'Appeal' });
  await core.choose('Release hold');
  await expect(dialog()).toContainText(/another administrator changed.*permanently erases.*Old hearing/s);
  await look(page, 'release-hold', true);
  expect(await exists('hearing')).toBe(true);
  await core.choose('Release hold');
  await expect.poll(() => exists('hearing'), { timeout: 60_000 }).toBe(false);
});

test('an auditor gets one read-only invitation, which can be revoked', async () => {
  const { page } = core;
  const tickets = async () => (await core.get('/v1/tickets')).tickets;
  const invite = async () => {
    await field('Office name').fill('State Auditor');
    await page.getByRole('checkbox', { name: /^Approver/ }).check();
    await page.getByRole('radio', { name: /^Auditor/ }).check();
  };
  await core.go('offices');
  await core.button('Invite an office').click();
  await invite();
  await slow(core);
  await core.button('Create invite code').dblclick();
  await expect(page.getByText(/^fasti join/)).toBeVisible();
  await expect(page.getByRole('list', { name: 'Open invitations' })).toContainText(/State Auditor Auditor · Created by/);
  expect(await tickets()).toMatchObject([{ roles: ['auditor'] }]);
  await page.unrouteAll();
  await look(page, 'invitations', true);
  await core.button('Revoke: State Auditor').click();
  await core.choose('Revoke');
  await expect.poll(tickets).toEqual([]);
  await expect(page.getByText(/^fasti join/)).toBeHidden();

  await invite();
  await cutOnce('/v1/invite', 'after');
  await core.button('Create invite code').click();
  await expect(page.getByRole('alert')).toContainText('Can’t connect');
  await core.button('Create invite code').click();
  await expect(page.getByRole('alert')).toContainText('The first attempt created a code');
  expect(await tickets()).toHaveLength(1);
});

test('a departing user’s events and address are handed over without a command', async () => {
  const { page } = core;
  const { password } = await core.post('/v1/users', { name: 'Lee', addresses: ['parks@example.org'] });
  await core.post('/v1/users', { name: 'Max' });
  const authorization = `Basic ${btoa(`Lee:${password}`)}`;
  await core.api.post('/v1/events', { headers: { authorization }, data: event('Budget talk', 5, '09:00', { uid: 'budget' }) });
  await core.go('users');
  for (const wanted of [true, false]) {
    await core.button('Edit: Lee').click();
    await field('Account disabled').setChecked(wanted);
    await core.choose('Save');
    if (!wanted) continue;
    await page.getByRole('dialog', { name: 'Hand over the events of Lee' }).getByRole('button', { name: 'Cancel' }).click();
    await expect(page.getByRole('list', { name: 'Users', exact: true })).toContainText(/Lee.*Account disabled/s);
  }
  await core.dismiss('Lee has no password. Use “Reset password”');

  await core.button('Remove: Lee').click();
  await core.choose('Remove');
  await field('New organizer').fill('Nobody');
  await core.choose('Preview');
  await expect(dialog().getByRole('alert')).toContainText('Choose another user');
  await field('New organizer').fill('Max');
  await core.choose('Preview');
  await expect(dialog().getByRole('listitem')).toHaveText('Budget talk will be handed over');
  await look(page, 'hand-over', true);
  await core.choose('Hand over');
  await core.dismiss('1 event was handed over to Max');
  expect((await core.get('/v1/events/budget')).replyTo.imip).toMatch(/^mailto:max/i);

  await core.button('Edit: Max').click();
  await field('Email addresses').fill('parks@example.org');
  await core.choose('Save');
  await core.choose('Pass on the address');
  await expect(page.getByRole('list', { name: 'Users', exact: true })).toContainText(/Max.*parks@example.org/s);
  await expect(page.locator('body')).not.toContainText(/fasti user|--[a-z]/);
});

test('an import’s messages name the page’s controls', async () => {
  const { page } = core;
  const upload = (csv: string) => page.locator('input[type=file]').setInputFiles({ name: 'list.csv', mimeType: 'text/csv', buffer: Buffer.from(csv) });
  await core.go('import');
  await upload('Subject,Start Date,Private,Budget\nDentist,2090-06-01,True,5');
  await expect(page.getByText('Make a choice under “Owner of private events”')).toBeVisible();
  await expect(page.getByText(/not imported: Budget\. You can choose each column’s meaning above/)).toBeVisible();

  await field('What to import').selectOption('Policies');
  await upload('ID,Title,Start\nL-1,Lakes,2090-01-01\nL-2,Lawns,2090-01-01');
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  await upload('ID,Title,Start\nL-1,Cars,2091-01-01\nL-2,Vans,2091-01-01');
  await expect(page.getByText(/Otherwise select “This file replaces the list with this name”/)).toBeVisible();
  await expect(page.getByRole('main')).not.toContainText(/--[a-z]/);
  await look(page, 'import-advice');
  await field('This file replaces the list with this name').check();
  await expect(core.button('Import now')).toBeEnabled();
});

test('the rules are saved whole, and never over a change that the user has not seen', async () => {
  const { page } = core;
  const rules = () => core.get('/v1/policy-settings');
  const edit = async () => {
    await page.getByLabel('Authors can’t approve').uncheck();
    await field('Time zone').selectOption('Asia/Tokyo');
  };
  await core.go('rules');
  await edit();
  const before = await rules();
  await cutOnce('/v1/policy-settings', 'before');
  await core.button('Save').click();
  await expect(page.getByRole('alert')).toContainText('Can’t connect');
  expect(await rules()).toEqual(before);

  await core.api.patch('/v1/policy-settings', { data: { time_zone: 'Europe/Berlin' } });
  await core.button('Save').click();
  await expect(page.getByRole('alert')).toContainText('another administrator changed the rules');
  await expect(field('Time zone')).toHaveValue('Europe/Berlin');
  expect(await rules()).toMatchObject({ time_zone: 'Europe/Berlin', four_eyes: true });
  await look(page, 'rules-changed');

  // The form shows a change to another field, so that is no obstacle.
  await edit();
  await core.api.patch('/v1/policy-settings', { data: { require_approval: true } });
  await expect(page.getByLabel('Require approval')).toBeChecked();
  await cutOnce('/v1/policy-settings', 'after');
  await core.button('Save').click();
  await expect.poll(rules).toMatchObject({ time_zone: 'Asia/Tokyo', four_eyes: false, require_approval: true });
  await core.api.patch('/v1/policy-settings', { data: { time_zone: before.time_zone, four_eyes: true, require_approval: false } });
});

test('policy rules change on Save, and only at an admin office', async ({ browser }) => {
  await core.go('rules');
  await core.page.getByLabel('Require approval').check();
  await field('Time zone').selectOption('America/Denver');
  await look(core.page, 'rules', true);
  expect(await core.get('/v1/policy-settings')).toMatchObject({ require_approval: false });
  await core.button('Save').click();
  const denver = await Office.open(browser, nodes()[1]!);
  await denver.logIn();
  await denver.go('rules');
  await expect(denver.page.getByLabel('Require approval')).toBeChecked();
  await expect(denver.page.getByLabel('Time zone')).toHaveValue('America/Denver');
  await expect(denver.button('Save')).toBeDisabled();
  await denver.close();
});

test('removing an office first shows what it affects, and that office says that it is out', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  await denver.logIn();
  await core.go('offices');
  const row = core.page.getByRole('row', { name: /^Denver/ });
  await row.getByRole('button', { name: 'Remove' }).click();
  await expect(core.page.getByRole('dialog')).toContainText(/Policies affected: 4 \(.+, .+\)\. Sign-offs: 0\./);
  await core.choose('Remove');
  await expect(row).toBeHidden();

  await expect.poll(async () => (await denver.get('/v1/status')).not_admitted, { timeout: 60_000 }).not.toBeNull();
  for (const view of ['offices', 'network']) {
    await denver.go(view);
    await expect(denver.page.getByText('This office was removed from the network')).toBeVisible();
    await expect(denver.page.getByRole('main')).toContainText('To return to the network');
    await expect(denver.page.locator('body')).not.toContainText(/All offices are online|will sync later|In sync|Up to date/);
  }
  await look(denver.page, 'removed-office', true);
  await denver.close();
});

test('inviting the name of a removed office names the policies that do not follow', async () => {
  const payload = { policy_id: 'LOCAL', start_date: '2020-01-01', 'fasti:offices': ['Denver'] };
  await core.post('/v1/publish', { type: 'policy_start', payload });
  await core.go('offices');
  await core.button('Invite an office').click();
  await core.page.getByLabel('Office name').fill('Denver');
  await core.button('Create invite code').click();
  await expect(core.page.getByText(/^These policies list the removed office "Denver"/)).toContainText('"LOCAL"');
});
