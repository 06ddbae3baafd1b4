// An administrator's tasks: users, offices, phones, imports and health checks.

import { execFileSync } from 'node:child_process';
import { expect, test } from '@playwright/test';
import jsQR from 'jsqr';
import { lineTo } from './line';
import { look } from './look';
import { Office, nodes, signOut } from './office';

let core: Office;

test.setTimeout(400_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

test('a user’s role is changed, their password is reset, and they are removed', async () => {
  const { page } = core;
  const ann = await core.user('Ann Lee');
  await ann.go('users');
  await expect(ann.page.getByText('Only administrators can do this.')).toBeVisible();
  await core.go('users');
  await core.button('Edit: Ann Lee').click();
  await page.getByRole('dialog').getByLabel('Role').selectOption('Approver');
  await core.choose('Save');
  await expect.poll(() => core.get('/v1/users')).toMatchObject({ users: [{ name: 'Ann Lee', role: 'approver' }] });

  await core.button('Reset password: Ann Lee').click();
  await core.button('Reset password').click();
  const password = await page.locator('code.secret').nth(2).innerText();
  await look(page, 'users', true);
  const expired = ann.page.locator('main.alone', { hasText: 'session has expired' });
  await expired.getByLabel('Username').fill('Ann Lee');
  await expired.getByLabel('Password', { exact: true }).fill(password);
  await ann.button('Sign in').click();
  await expect(expired).toBeHidden();

  await core.button('Remove: Ann Lee').click();
  await core.choose('Remove');
  await expect(page.getByText('No users yet.')).toBeVisible();
  await expect(expired).toBeVisible();
  await ann.close();
});

test('a user changes their password, and replaces the one that their phone uses', async ({ browser }) => {
  const generated = (await core.post('/v1/users', { name: 'Pat', role: 'approver' })).password as string;
  const [pat, laptop] = [await Office.open(browser, core.node), await Office.open(browser, core.node)];
  for (const session of [pat, laptop]) {
    await session.page.goto('/');
    await session.signIn('Pat', generated);
    await session.button('Pat').waitFor();
  }
  const { page } = pat;
  await pat.button('Pat').click();
  await page.getByRole('link', { name: 'Change password' }).click();
  const change = async (current: string, wanted: string, repeated = wanted) => {
    await page.getByLabel('Current password').fill(current);
    await page.getByLabel('New password', { exact: true }).fill(wanted);
    await page.getByLabel('Confirm new password').fill(repeated);
    await pat.button('Change password').click();
  };
  const chosen = 'seven green teapots';
  await change(generated, 'short');
  await expect(page.getByRole('alert')).toContainText('at least 15 characters');
  await change(generated, chosen, `${chosen}!`);
  await expect(page.getByRole('alert')).toContainText('don’t match');
  await change('wrong', chosen);
  await expect(page.getByRole('alert')).toContainText('current password is incorrect');
  await look(page, 'password', true);
  await change(generated, chosen);
  await expect(pat.notice('Password changed.')).toBeVisible();
  await expect(laptop.page.locator('main.alone', { hasText: 'session has expired' })).toBeVisible();

  const asPhone = async (password: string) => (await fetch(`${core.node.http}/dav/`, { method: 'PROPFIND', headers: { authorization: `Basic ${btoa(`Pat:${password}`)}`, depth: '0' } })).status;
  expect([await asPhone(generated), await asPhone(chosen)]).toEqual([207, 401]);
  await pat.go('apps');
  await page.getByLabel('Device name').fill('My phone');
  await pat.button('Create password').click();
  const replacement = await page.getByRole('status').locator('code').nth(1).innerText();
  await page.getByRole('row', { name: 'Password from your administrator' }).getByRole('button', { name: 'Revoke' }).click();
  await pat.choose('Remove');
  await expect(page.getByRole('rowheader')).toHaveText(['My phone']);
  expect([await asPhone(generated), await asPhone(replacement)]).toEqual([401, 207]);

  await signOut(page, 'Pat');
  await pat.signIn('Pat', chosen);
  await expect(pat.button('Pat')).toBeVisible();
  await Promise.all([pat.close(), laptop.close()]);
});

test('phone setup has steps and a QR code that leads back to them', async () => {
  const kim = await core.user('Kim');
  const { page } = kim;
  await kim.go('apps');
  await expect(page.locator('.device li')).toContainText(['Calendar Accounts', 'Add CalDAV Account']);
  await expect(page.locator('code.secret')).toHaveText([new URL(core.node.http).host, 'Kim']);
  await kim.button('Android').click();
  await expect(page.locator('code.secret').first()).toHaveText(`${core.node.http}/dav/`);
  await look(page, 'phone-setup', true);

  await page.emulateMedia({ colorScheme: 'dark' });
  const picture = await page.getByRole('img', { name: 'QR code' }).screenshot();
  const { pixels, width, height } = await page.evaluate(async (bytes) => {
    const image = await createImageBitmap(new Blob([new Uint8Array(bytes)]));
    const context = new OffscreenCanvas(image.width, image.height).getContext('2d')!;
    context.drawImage(image, 0, 0);
    return { pixels: context.getImageData(0, 0, image.width, image.height).data.join(), width: image.width, height: image.height };
  }, [...picture]);
  expect(jsQR(Uint8ClampedArray.from(pixels.split(','), Number), width, height)?.data).toBe(`${core.node.http}/#/apps`);
  await kim.close();
});

test('a dropped calendar file is previewed, and imported only on request', async () => {
  const { page } = core;
  const vevent = (uid: string, start: string) => ['BEGIN:VEVENT', `UID:${uid}`, `SUMMARY:Holiday ${uid}`, `DTSTART;VALUE=DATE:${start}`, 'END:VEVENT'];
  const text = ['BEGIN:VCALENDAR', 'VERSION:2.0', ...vevent('one', '20310704'), ...vevent('two', '20311225'), 'END:VCALENDAR', ''].join('\r\n');
  const drop = async () => {
    const dataTransfer = await page.evaluateHandle((content) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([content], 'holidays.ics'));
      return transfer;
    }, text);
    await page.locator('.drop').dispatchEvent('drop', { dataTransfer });
  };
  const counts = page.getByRole('region', { name: 'Preview' }).getByRole('definition');
  await core.go('import');
  await drop();
  await expect(counts).toHaveText(['2', '0', '0', '0', '0']);
  await look(page, 'import', true);
  expect((await core.get('/v1/search?words=holiday')).events).toEqual([]);
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  expect((await core.get('/v1/search?words=holiday')).events).toHaveLength(2);
  await drop();
  await expect(counts).toHaveText(['0', '0', '2', '0', '0']);
  await expect(core.button('Import now')).toBeDisabled();
});

test('a spreadsheet of policies reports ambiguous dates and bad rows', async () => {
  const { page } = core;
  const choose = (name: string, content: string | Buffer) => page.locator('input[type=file]').setInputFiles({ name, mimeType: 'text/csv', buffer: Buffer.from(content) });
  await core.go('import');
  await choose('huge.csv', Buffer.alloc((8 << 20) + 1));
  await expect(page.getByRole('alert')).toContainText('larger than 8 MB');
  await page.getByLabel('What to import').selectOption('Policies');
  await choose('policies.csv', 'policy_id,title,start_date\nA-1,Fees,1/2/2031\nA-2,Broken,someday\n');
  await expect(page.getByRole('alert')).toContainText(/date/i);
  await page.getByLabel('Date format').selectOption('Day/month/year');
  await expect(page.getByRole('region', { name: 'Preview' }).getByRole('listitem')).toContainText(['Line 3']);
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  expect((await core.get('/v1/policies/A-1')).content['fasti:policy'].start).toBe('2031-02-01');
});

test('an import that a colleague has overtaken shows a new preview', async () => {
  const { page } = core;
  const choose = (title: string) => page.locator('input[type=file]').setInputFiles({ name: 'seen.csv', mimeType: 'text/csv', buffer: Buffer.from(`ID,Title,Start\nSEEN,${title},2090-01-01`) });
  const title = async () => (await core.get('/v1/events/policy-SEEN')).title;
  await core.go('import');
  await page.getByLabel('What to import').selectOption('Policies');
  await choose('Fees');
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();

  await page.getByLabel('Replace edits made in Fasti').check();
  await choose('Charges');
  await expect(core.button('Import now')).toBeEnabled();
  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'SEEN', title: 'Dues' } });
  await core.button('Import now').click();
  await expect(page.getByRole('alert')).toContainText('Nothing was imported');
  await expect(core.button('Import now')).toBeEnabled();
  await look(page, 'import-outdated', true);
  expect(await title()).toBe('Dues');

  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  await expect(page.getByRole('alert')).toHaveCount(0);
  expect(await title()).toBe('Charges');
  await page.getByLabel('Replace edits made in Fasti').uncheck();
});

test('a truncated list cancels its missing rows only after a confirmation', async () => {
  const { page } = core;
  const file = (rows: number) => `ID,Title,Start\n${Array.from({ length: rows }, (_, row) => `CUT-${row},Cut ${row},2090-01-01`).join('\n')}`;
  const choose = (rows: number) => page.locator('input[type=file]').setInputFiles({ name: 'cut.csv', mimeType: 'text/csv', buffer: Buffer.from(file(rows)) });
  const status = async () => (await core.get('/v1/events/policy-CUT-5')).status;
  await core.go('import');
  await page.getByLabel('What to import').selectOption('Policies');
  await choose(6);
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();

  await choose(2);
  await page.getByLabel('Cancel items that are no longer in the file').check();
  await expect(page.getByRole('region', { name: 'Preview' })).toContainText("cancels 4 of the list's 6 items");
  await core.button('Import now').click();
  await expect(page.getByRole('dialog')).toContainText("cancels 4 of the list's 6 items");
  await page.keyboard.press('Escape');
  await expect(core.button('Import now')).toBeEnabled();
  await expect(page.getByRole('alert')).toHaveCount(0);
  expect(await status()).not.toBe('cancelled');

  await core.button('Import now').click();
  await core.button('Continue anyway').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  expect(await status()).toBe('cancelled');
});

test('columns are assigned once, and a revised list cancels its missing rows', async () => {
  const { page } = core;
  const choose = (rows: string) => page.locator('input[type=file]').setInputFiles({ name: 'register.csv', mimeType: 'text/csv', buffer: Buffer.from(`Ref,Start,Notes\n${rows}`) });
  await core.go('import');
  await page.getByLabel('What to import').selectOption('Policies');
  await choose('R-1,2031-06-14,Secret\nR-2,2031-06-15,Secret');
  await page.getByLabel('A: Ref').selectOption('Policy number');
  await page.getByLabel('C: Notes').selectOption('Do not import');
  await expect(page.getByRole('table', { name: 'First rows' }).getByRole('cell')).toHaveText(['R-1', '2031-06-14', 'R-2', '2031-06-15']);
  await look(page, 'import-columns', true);
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  await choose('R-1,2031-06-14,Secret');
  await expect(page.getByLabel('C: Notes')).toHaveValue('skip');
  await expect(page.getByText('R-2: no longer in the file')).toBeVisible();
  await page.getByLabel('Cancel items').check();
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  expect((await core.get('/v1/events/policy-R-2')).status).toBe('cancelled');
  const download = page.waitForEvent('download');
  await page.getByRole('link', { name: 'Download the policy workbook' }).click();
  expect(await (await download).failure()).toBeNull();
});

test('a renamed register continues its list, states its effect and offers an amendment', async () => {
  const { page } = core;
  const choose = (name: string, row: string) => page.locator('input[type=file]').setInputFiles({ name, mimeType: 'text/csv', buffer: Buffer.from(`Policy ID,Title,Effective,Limit\nM-1,Meals,${row}`) });
  await core.go('import');
  await page.getByLabel('What to import').selectOption('Policies');
  await choose('meals-2020.csv', '2020-01-06,50');
  await core.button('Import now').click();
  await expect(page.getByRole('region', { name: 'Import complete' })).toContainText(/In force\s*1/);
  await choose('meals-2090.csv', '2090-07-01,75');
  await expect(page.getByText('Continues the list “meals-2020.csv”')).toBeVisible();
  await page.getByLabel('Read a later first day as an amendment').check();
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  expect((await core.get('/v1/events/policy-M-1'))['fasti:policy'].amendments).toEqual({ '2090-07-01': { limit: '75' } });
});

test('an operator gives imported private events to a user', async () => {
  const { page } = core;
  const [owner, other] = [await core.user('clerk'), await core.user('deputy')];
  await core.go('users');
  await core.go('import');
  await page.getByLabel('Owner of private events').selectOption('clerk');
  await page.locator('input[type=file]').setInputFiles({ name: 'own.csv', mimeType: 'text/csv', buffer: Buffer.from('Title,Date,Private\nDentist,2031-06-14,yes') });
  await core.button('Import now').click();
  await expect(page.getByText('Import complete')).toBeVisible();
  for (const user of [owner, other]) {
    await user.calendar('Day', '2031-06-14');
    await user.page.getByText('Everyone', { exact: true }).click();
    await expect(user.event(user === owner ? 'Dentist' : 'Busy')).toBeVisible();
    await user.close();
  }
});

test('an offline office’s integrations are not shown as working', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  await denver.post('/v1/subscriptions', { name: 'Files', callback_url: `file://${denver.node.dir}` });
  await core.go('systems');
  const row = core.page.getByRole('row', { name: /^Files/ });
  await expect(row).toContainText('Up to date');
  await core.cut(denver);
  await expect(row).toContainText('Unknown while the office is offline');
  await expect(row).not.toContainText('Up to date');
  await core.cut();
  await denver.close();
});

test('settings open offline, although their script is loaded on demand', async ({ browser }) => {
  const line = await lineTo(core.node);
  const laptop = await Office.open(browser, core.node, { baseURL: line.http });
  await laptop.logIn();
  await laptop.page.evaluate(async () => void (await navigator.serviceWorker.ready));
  line.is('down');
  await laptop.page.reload();
  await laptop.go('apps');
  await expect(laptop.page.getByRole('img', { name: 'QR code' })).toBeVisible();
  await laptop.close();
});

test('system health lists the doctor’s findings with their remedies, worst first', async () => {
  await core.go('health');
  const checks: { id: string; status: string; remedy: string }[] = (await core.get('/v1/doctor')).checks;
  // This network has one admin office and no backups.
  const backup = checks.find(({ id }) => id === 'backup')!;
  await expect(core.page.locator('[data-check="backup"]')).toContainText(backup.remedy.replaceAll('`', ''));
  // The page has its own controls for this one.
  const singleAdmin = core.page.locator('[data-check="single_admin"]');
  await expect(singleAdmin.getByRole('link', { name: 'Offices' })).toBeVisible();
  await expect(singleAdmin).not.toContainText('fasti member');
  const approval = core.page.locator('[data-check="required_approval"]');
  await expect(approval.getByRole('link', { name: 'Policy rules' })).toBeVisible();
  await expect(approval).not.toContainText('fasti policy');
  await expect(core.page.locator('.checks .badge').first()).toHaveText(/Error|Warning/);
  await expect(core.page.locator('.checks .badge').last()).toHaveText('OK');
  await look(core.page, 'health', true);
});

test('an office joins with the invite code from the page', async () => {
  const { page } = core;
  await core.go('offices');
  await core.button('Invite an office').click();
  await page.getByLabel('Office name').fill('Boston');
  await core.button('Create invite code').click();
  const [, ticket] = /fasti join (\S+)/.exec(await page.getByText(/^fasti join/).innerText())!;
  execFileSync(process.env.FASTI_PROGRAM!, ['join', ticket!, '--dir', test.info().outputPath('boston')], { stdio: 'pipe' });
  await expect(page.getByRole('rowheader')).toHaveText([/^Core/, /^Boston/, /^Denver/]);
});

test('an office is renamed and becomes an approver', async () => {
  const { page } = core;
  await core.go('offices');
  await core.button('Edit: Denver').click();
  await page.getByLabel('Office name').fill('Denver Metro');
  await page.getByRole('checkbox', { name: /^Approver/ }).check();
  await look(page, 'edit-office', true);
  await core.button('Save').click();
  await expect(page.getByRole('rowheader', { name: /^Denver Metro/ })).toContainText('Approver');
});
