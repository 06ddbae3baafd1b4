// A compliance officer's tasks: who lacks a policy, now and in the past, on screen, on paper and as a file.

import { readFileSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

let core: Office;

test.setTimeout(400_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

const publication = (policy_id: string, fields = {}) => ({ type: 'policy_start', payload: { policy_id, start_date: dayFromToday(-10), ...fields } });
const cells = (title: RegExp) => core.page.getByRole('row', { name: title }).getByRole('cell');
const tile = (name: string) => core.page.getByRole('group', { name: 'Status' }).getByRole('button', { name });
const titles = () => core.page.getByRole('rowheader').getByRole('link');

test('the table shows each office’s progress, and filters, exports and goes back in time', async ({ browser }) => {
  const { page } = core;
  const [denver, boston] = [await Office.open(browser, nodes()[1]!), await Office.open(browser, nodes()[2]!)];
  await denver.post('/v1/subscriptions', { name: 'Files', callback_url: `file://${denver.node.dir}` });
  await core.post('/v1/publish', publication('SAFE', { title: 'Safety', 'fasti:implement_by': dayFromToday(-3), 'fasti:deadlines': { 'Drill held': dayFromToday(5) } }));
  await core.approve('SAFE');
  await expect.poll(async () => (await (await denver.api.get('/v1/policies/SAFE')).json()).state).toBe('approved');
  await denver.post('/v1/policies/SAFE/sign-off', {});
  await core.go('compliance');
  await expect(page.getByRole('columnheader')).toHaveText(['Policy', 'Boston', 'Core', 'Denver']);
  await expect(cells(/Safety/)).toHaveText(['Overdue', 'Overdue', 'Signed off late']);
  await expect(cells(/Safety/).last().getByRole('button')).toHaveAttribute('title', 'Denver: Signed off late, Confirmed by integrations');

  await Promise.all([core.cut(boston), denver.cut(boston)]);
  await core.post('/v1/publish', publication('PARK', { title: '=Parks, "new"', start_date: dayFromToday(20), 'fasti:offices': ['Boston', 'Core'] }));
  await core.post('/v1/policies/PARK/propose', {});
  await expect(cells(/Parks/)).toHaveText(['Not yet received', 'Received', 'Not applicable']);
  await look(page, 'overview', true);

  await tile('Not yet received').click();
  await expect(titles()).toHaveText([/Parks/]);
  const download = page.waitForEvent('download');
  await core.button('Export CSV').click();
  expect(readFileSync(await (await download).path(), 'utf8').split('\r\n')).toEqual([
    '\uFEFF"Number","Title","Status","Effective date","End date","Sign-off due","Boston","Core","Denver"',
    `"PARK","'=Parks, ""new""","Not adopted, Proposed","${dayFromToday(20)}","","","Not yet received","Received","Not applicable"`,
    '',
  ]);
  await tile('Overdue').click();
  await expect(titles()).toHaveText(['Safety']);
  await page.getByRole('combobox', { name: 'Office' }).selectOption('Denver');
  await expect(page.getByText('No results.')).toBeVisible();
  await tile('All policies').click();
  await expect(page.getByRole('columnheader')).toHaveText(['Policy', 'Denver']);
  await page.getByRole('combobox', { name: 'Office' }).selectOption('All offices');

  await page.getByLabel('In effect on').fill(dayFromToday(-1));
  await page.getByLabel('As known then').check();
  await page.reload();
  await expect(page.getByText('No policy had been published')).toBeVisible();
  await page.getByLabel('In effect on').fill(dayFromToday(0));
  await expect(cells(/Parks/).first()).toHaveText('Not yet received');
  await Promise.all([core.cut(), denver.cut()]);
  await expect(cells(/Parks/).first()).toHaveText('Received', { timeout: 40_000 });

  await page.getByRole('link', { name: 'Timeline' }).click();
  await expect(page.locator('.timeline li')).toHaveText([/Safety.*Drill held: /s, /Parks.*Effective date: /s]);
  await look(page, 'timeline', true);
  await core.button('Year').click();
  await core.button('Earlier').click();
  await core.button('Earlier').click();
  await expect(page.getByText('No policies in this date range.')).toBeVisible();
  await Promise.all([denver.close(), boston.close()]);
});

test('the report and the evidence name the offices whose integrations lack a revocation', async ({ browser }) => {
  const { page } = core;
  const [denver, boston] = [await Office.open(browser, nodes()[1]!), await Office.open(browser, nodes()[2]!)];
  for (const office of [denver, boston]) await office.post('/v1/subscriptions', { name: 'Archive', callback_url: `file://${office.node.dir}` });
  await core.post('/v1/publish', publication('FEES', { title: 'Fees', 'fasti:offices': ['Boston', 'Denver'] }));
  await core.approve('FEES');
  await core.go('compliance');
  await expect(cells(/Fees/)).toHaveText(['Confirmed by integrations', 'Not applicable', 'Confirmed by integrations']);

  // An integration that skips the existing policies writes nothing to the log, but the open view must notice it.
  await denver.post('/v1/subscriptions', { name: 'Late', callback_url: `file://${denver.node.dir}/late`, start: 'now' });
  await expect(page.getByRole('rowheader').filter({ hasText: 'Fees' })).toContainText('An integration may lack this version at Denver.');
  await expect(cells(/Fees/)).toHaveText(['Confirmed by integrations', 'Not applicable', 'Received']);
  await look(page, 'overview-missing');
  await denver.api.delete('/v1/subscriptions/Late');

  await boston.api.patch('/v1/subscriptions/Archive', { data: { paused: true } });
  await core.post('/v1/policies/FEES/revoke', {});
  await core.go('report/now/FEES');
  const revocations = page.getByRole('table', { name: 'Confirmations by period' }).getByRole('row', { name: /^Revocation from/ });
  await expect(revocations.filter({ hasText: 'Denver' })).toContainText(/\d:\d\d/);
  await expect(revocations.filter({ hasText: 'Boston' })).toContainText('No confirmation');
  await look(page, 'report-periods', true);

  await core.go('compliance');
  await cells(/Fees/).first().getByRole('button').click();
  await expect(page.getByRole('region', { name: 'Boston' })).toContainText(/No confirmation Revocation from/);
  await Promise.all([denver.close(), boston.close()]);
});

test('web addresses in a policy are links, and other schemes stay text', async () => {
  const description = 'Read https://example.org/a_(b)?c=1. (Also https://example.org/d) but not javascript:alert(1)';
  await core.post('/v1/publish', publication('LINKS', { description, form: 'https://example.org/form' }));
  await core.go('policies/LINKS');
  const links = core.page.locator('.parts, .prose').getByRole('link');
  await expect(links).toHaveText(['https://example.org/a_(b)?c=1', 'https://example.org/d', 'https://example.org/form']);
  await expect(links.first()).toHaveAttribute('href', 'https://example.org/a_(b)?c=1');
  await expect(core.page.getByRole('article')).toContainText(description);
});

test('5,000 policies and 40 offices are searched, paged and printed', async () => {
  const { page } = core;
  // Sign-offs would need forty running nodes, so this stands in for the node. large-network.spec.ts has a real one.
  const offices = Array.from({ length: 40 }, (_, index) => ({ office: `key${index}`, name: `Office ${10 + index}`, auditor: false }));
  const all = [...offices.keys()];
  await page.route('**/v1/report/overview*', (route) => {
    const query = new URL(route.request().url()).searchParams;
    if (query.has('words')) return route.fulfill({ json: { offices: [], policies: [], next: null } });
    const first = Number(query.get('after'));
    const policies = Array.from({ length: 500 }, (_, index) => {
      const number = first + index;
      const late = number % 80 === 0 ? [number % 7] : [];
      const dates = { start: dayFromToday(-20), end: null, implement_by: dayFromToday(-5), deadlines: {} };
      const progress = { applies_to: all, received: all.filter((office) => office !== number % 900), confirmed: [], signed_off: all.filter((office) => !late.includes(office) && office !== number % 900), overdue: late };
      const duties = { open: [], late: [], missed: [], standings: all.map(() => 'in_force'), signed_on: [], due_on: [], amendments: [], sign_off_days: [], course: { periods: [], deadlines: {} }, office_courses: [] };
      const status = { state: 'approved', stage: 'approved', standing: 'in_force', proposed: false, change_pending: false, changed: false, disputed: false, canceled: false };
      return { policy: `P-${number}`, title: `Policy ${number}`, ...status, ...dates, ...progress, ...duties };
    });
    return route.fulfill({ json: { offices, policies, next: first < 4500 ? String(first + 500) : null } });
  });
  await core.go('compliance');
  await expect(page.getByText(/^5,000 policies as of/)).toBeVisible({ timeout: 120_000 });
  await expect(page.getByRole('columnheader')).toHaveCount(41);
  await page.getByLabel('Search policies').fill('p-4999');
  await expect(titles()).toHaveText(['Policy 4999']);
  await page.getByLabel('Search policies').clear();
  await tile('63 Overdue').click();
  await expect(page.locator('tbody tr')).toHaveCount(50);
  await core.button('Next').click();
  await expect(page.locator('tbody tr')).toHaveCount(13);
  await look(page, 'overview-dense', true);
  await page.emulateMedia({ media: 'print' });
  await page.evaluate(() => dispatchEvent(new Event('beforeprint')));
  await expect(page.locator('tbody tr')).toHaveCount(63);
  await expect(core.button('Export CSV')).toBeHidden();
});

test('a list of several pages is read from the node, and updates on request', async () => {
  const { page } = core;
  const batch = Array.from({ length: 600 }, (_, number) => ({ specversion: '1.0', id: `bulk-${number}`, source: 'test', type: 'policy_start', data: publication(`BULK-${number}`).payload }));
  const response = await core.api.post('/v1/publish', { data: JSON.stringify(batch), headers: { 'content-type': 'application/cloudevents-batch+json' }, timeout: 200_000 });
  expect(response.ok(), await response.text()).toBe(true);
  await core.go('policies');
  await page.getByLabel('Search policies').fill('bulk');
  await expect(page.getByText(/^600 policies as of/)).toBeVisible({ timeout: 120_000 });
  await core.post('/v1/publish', publication('BULK-last'));
  await core.button('Refresh').click();
  await expect(page.getByText(/^601 policies as of/)).toBeVisible({ timeout: 120_000 });
});
