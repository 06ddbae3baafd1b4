// Settings for mail, users' addresses, tokens, legal holds and policy rules.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

const field = (label: string) => core.page.getByLabel(label, { exact: true });
const publish = (policy_id: string, more = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: dayFromToday(-30), ...more } });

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

test('legal holds are placed and released, and a mistyped ID is noticed', async () => {
  const { page } = core;
  const holds = async () => (await core.get('/v1/status')).kept;
  await publish('FEES');
  await core.go('holds');
  await field('Reason').fill('Audit');
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await field('Records to keep').selectOption('One policy or event');
  await field('Policy ID or event UID').fill('FESS');
  await field('Reason').fill('Case 12');
  await core.button('Place hold').click();
  await expect(page.getByRole('dialog')).toContainText('no event or policy');
  await core.choose('Cancel');
  await field('Policy ID or event UID').fill('FEES');
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await expect(page.getByRole('listitem')).toContainText(['Audit', 'Case 12']);
  await look(page, 'holds', true);
  await field('Policy ID or event UID').fill('FEES');
  await field('Reason').fill('Case 13');
  await core.button('Place hold').click();
  await core.dismiss('is on hold');
  await core.button('Release hold: FEES, Case 13').click();
  await expect(page.getByRole('dialog')).toContainText('These holds remain: Case 12');
  await core.choose('Release hold');
  await core.button('Release hold: Policies, Audit').click();
  await core.choose('Release hold');
  await expect.poll(holds).toMatchObject([{ event: 'policy-FEES', holds: ['Case 12'] }]);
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

test('removing an office first shows what it affects', async () => {
  await core.go('offices');
  const row = core.page.getByRole('row', { name: /^Denver/ });
  await row.getByRole('button', { name: 'Remove' }).click();
  await expect(core.page.getByRole('dialog')).toContainText(/Policies affected: 2 \(.+, .+\)\. Sign-offs: 0\./);
  await core.choose('Remove');
  await expect(row).toBeHidden();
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
