// What `fasti demo --keep` shows. These are the pictures of the documentation: tests/page/pictures makes them anew.

import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday } from './office';

const env = { ...process.env, TZ: 'America/Denver' };
const folder = process.env.FASTI_README_PICTURES ?? process.env.FASTI_PAGE_PICTURES;
let kept: string;
let pages: { url: string }[];
const nodeIn = (name: string) => ({ dir: `${kept}/${name}`, ...JSON.parse(readFileSync(`${kept}/${name}/node.json`, 'utf8')) });

test.beforeAll(() => {
  ({ kept, pages } = JSON.parse(execFileSync(process.env.FASTI_PROGRAM!, ['demo', '--keep', '--json'], { env, encoding: 'utf8' })));
});

test.afterAll(() => {
  for (const name of readdirSync(kept)) if (!name.endsWith('.log')) process.kill(nodeIn(name).pid, 'SIGKILL');
  rmSync(kept, { recursive: true });
});

test('the demo’s week', async ({ browser }) => {
  const core = await Office.open(browser, nodeIn('core-platform'), { viewport: { width: 1280, height: 730 } });
  await core.page.goto(pages[0]!.url);
  await expect(core.page.getByRole('heading', { level: 1 })).toHaveText('Network');
  await expect(core.page.getByRole('heading', { name: 'Youth Sports Funding' })).toBeVisible();
  await expect(core.page.getByRole('definition')).toHaveText(['5 of 5 offices', '4 of 4 integrations']);
  expect(await core.get('/v1/policies/YSP')).toMatchObject({ title: 'Youth Sports Funding', terms: { standing: 'in_force' } });
  await core.go('compliance');
  await expect(core.page.getByRole('rowheader')).toContainText([/Background Checks/, /Park Hours.*Change pending/s]);
  await expect(core.page.getByRole('cell', { name: /Overdue/ })).toHaveCount(1);
  await expect(core.page.getByRole('columnheader')).toHaveCount(6);
  await core.go('today');
  for (const name of ['Budget review', 'Park Hours']) await core.page.getByRole('article', { name }).waitFor();
  await core.page.getByText('Hearing on park hours').waitFor();
  await expect(core.page.getByRole('article', { name: 'Park Hours' }).locator('.of-text :is(del, ins)')).toHaveText(['9', '11']);
  if (folder) await core.page.screenshot({ path: `${folder}/today.png`, fullPage: true });
  await core.go('compliance');
  // Every office signed off on this one, and all but the core platform have a working integration.
  await expect(core.page.getByRole('row', { name: /Snow Closure/ }).getByRole('cell', { name: 'Signed off, Confirmed by integrations' })).toHaveCount(4);
  await expect(core.page.getByRole('rowheader')).toHaveCount(8);
  if (folder) await core.page.screenshot({ path: `${folder}/policies.png`, fullPage: true });
  await core.review('PARK');
  await expect(core.page.locator('.of-text').locator('del, ins')).toHaveText(['9', '11']);
  await expect(core.button('Approve')).toBeEnabled();
  await core.calendar('Week', dayFromToday(1));
  await core.event('is unavailable').waitFor();
  await core.page.getByRole('checkbox', { name: 'Denver' }).waitFor();
  if (folder) await core.page.screenshot({ path: `${folder}/week.png` });
  // The demo has exited, and its integrations still work.
  const denver = await Office.open(browser, nodeIn('denver'));
  expect(await denver.post('/v1/subscriptions/Scheduling/test', {})).toMatchObject({ delivered: true });
  await denver.close();
  await core.close();
});

test('a visitor publishes, disconnects an office, moves a date on both sides, reconnects and breaks a system', async ({ browser }) => {
  const core = await Office.open(browser, nodeIn('core-platform'), { viewport: { width: 1280, height: 830 } });
  const seattle = await Office.open(browser, nodeIn('seattle'));
  const { page } = core;
  const policyAt = (office: Office) => office.get('/v1/events/policy-YSP');
  await core.logIn();
  await core.go('network');
  await expect(page.getByText(/^Fasti keeps policies and calendars in sync/)).toBeVisible();

  await core.button('Publish a policy').click();
  await expect(page.getByRole('definition')).toHaveText(['5 of 5 offices', '4 of 4 integrations']);
  await expect(page).toHaveURL(/network\/policy-SAFE-\d{3}$/);
  await expect.poll(async () => (await seattle.api.get(`/v1/events/${page.url().split('/').pop()}`)).status()).toBe(200);

  const start = Date.parse(`${(await policyAt(core)).start}Z`);
  expect(Date.now() - start, 'the policy is recent').toBeLessThan(10 * 86_400_000);
  const later = (days: number) => new Date(start + days * 86_400_000).toISOString().slice(0, 10);
  const written = (days: number) => new Date(later(days)).toLocaleDateString('en-US', { dateStyle: 'medium', timeZone: 'UTC' });

  await core.button('Disconnect Seattle').click();
  await expect.poll(async () => (await seattle.get('/v1/status')).peers).toEqual([]);
  await core.button('Move the date on both sides').click();
  const texts = page.getByRole('table', { name: 'The policy at two offices' }).getByRole('row', { name: /^Text/ }).getByRole('cell');
  await expect(texts).toHaveText(['Only clubs may apply. Grants cover equipment and travel.', 'Clubs and schools may apply. Grants cover equipment and coaching.']);
  await expect(page.getByLabel('First day at Core platform')).toHaveValue(later(7));
  await expect(page.getByLabel('First day at Seattle')).toHaveValue(later(14));
  await page.getByLabel('First day at Seattle').fill(later(30));
  await expect.poll(async () => [(await policyAt(core)).start, (await policyAt(seattle)).start]).toEqual([`${later(7)}T00:00:00`, `${later(30)}T00:00:00`]);
  await expect(page.getByRole('definition')).toHaveText(['4 of 5 offices', '3 of 4 integrations']);
  if (folder) {
    // Typing the date has focused its field, and the header checks its state only every ten seconds.
    await page.getByLabel('First day at Seattle').blur();
    await expect(page.getByRole('banner')).toContainText('3 of 4');
    await page.screenshot({ path: `${folder}/network.png`, animations: 'disabled' });
  }
  await look(page, 'network-demo', true);

  await core.button('Reconnect').click();
  await expect(core.conflict('has conflicting dates').getByRole('group', { name: /Seattle|Core/ })).toHaveText([RegExp(`Seattle.*Current.*${written(30)}`, 's'), RegExp(`Core platform.*${written(7)}`, 's')], { timeout: 40_000 });
  await expect(page.getByRole('list', { name: 'The merged policy' }).getByRole('listitem')).toHaveText([
    `Starts: ${written(30)} from Seattle`,
    'Only clubs may apply. from Core platform',
    'Grants cover equipment and coaching. from Seattle',
  ]);
  await look(page, 'network-conflict', true);
  await expect.poll(() => policyAt(seattle)).toMatchObject({ start: `${later(30)}T00:00:00`, description: 'Only clubs may apply. Grants cover equipment and coaching.' });
  await expect.poll(() => policyAt(core)).toEqual(await policyAt(seattle));
  await expect(page.getByRole('definition')).toHaveText(['5 of 5 offices', '4 of 4 integrations']);

  await core.button('Break Seattle’s system').click();
  await expect(page).toHaveURL(/network\/policy-SAFE-\d{3}$/);
  await expect(page.getByRole('definition')).toHaveText(['5 of 5 offices', '3 of 4 integrations']);
  await expect.poll(async () => (await seattle.get('/v1/deliveries?status=pending')).deliveries[0]?.attempts).toBeGreaterThan(1);
  const allWell = page.getByText('no integration is failing');
  await expect(allWell).toBeHidden({ timeout: 40_000 });
  await look(page, 'network-broken', true);
  await core.button('Repair Seattle’s system').click();
  await expect(page.getByRole('definition')).toHaveText(['5 of 5 offices', '4 of 4 integrations']);
  await expect(allWell).toBeVisible({ timeout: 40_000 });

  const { name, password } = await core.post('/v1/users', { name: 'Dana', role: 'approver' });
  const asDana = { authorization: `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}` };
  expect((await core.api.post('/demo', { headers: asDana, data: { action: 'publish' } })).status()).toBe(403);
  expect(await (await core.api.post('/demo', { data: { action: 'edit' } })).json()).toMatchObject({ detail: 'disconnect an office first' });
  await Promise.all([core.close(), seattle.close()]);
});
