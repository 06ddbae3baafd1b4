// Finding, reading, reviewing and signing off on policies of several pages, on a desktop and a phone.

import { expect, test, type Locator } from '@playwright/test';
import { HANDBOOK, RATES } from './handbook';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

const PHONE = { width: 360, height: 700 };
const DESKTOP = { width: 1280, height: 800 };
let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
  await core.go('today');
});
test.afterEach(() => core.close());

const publish = (policy_id: string, fields = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: 'Travel and expenses', start_date: '2020-01-01', description: HANDBOOK, ...fields } });
const update = (policy_id: string, fields: object) => core.post('/v1/publish', { type: 'policy_update', payload: { policy_id, ...fields } });
const withLimit = (amount: string) => HANDBOOK.replace('1,000', amount);
const lineCount = (text: Locator) => text.evaluate((element) => element.getClientRects().length);

test('Policies opens on a list that sorts by each column', async () => {
  const { page } = core;
  await publish('HR-10', { title: 'Annual leave', start_date: '2021-01-01', 'fasti:implement_by': '2021-02-01' });
  await publish('HR-2', { title: 'Remote work', start_date: dayFromToday(30) });
  await publish('FIN-1', { title: 'Purchasing', 'fasti:deadlines': { Audit: dayFromToday(9), Launch: '2020-02-01' }, end_date: dayFromToday(90) });
  await publish('IT-4', { title: 'Mobile devices', start_date: '2022-01-01', 'fasti:amendments': { [dayFromToday(20)]: { limit: 2 } } });
  await core.go('policies');
  const numbers = page.locator('td[data-column=number]');
  await expect(numbers).toHaveText(['FIN-1', 'IT-4', 'HR-2', 'HR-10']);
  await expect(page.locator('td[data-column=next]')).toHaveText([/Audit$/, /Amendment$/, /Takes effect$/, '']);
  await expect(page.locator('td time').first()).toHaveAttribute('datetime', dayFromToday(9));
  await expect(page.getByRole('row', { name: 'Annual leave' })).toContainText('Sign-off overdue');
  await look(page, 'reading-list', true);

  const orders = {
    'Next date': ['HR-2', 'IT-4', 'FIN-1', 'HR-10'],
    'Effective date': ['FIN-1', 'HR-10', 'IT-4', 'HR-2'],
    Title: ['HR-10', 'IT-4', 'FIN-1', 'HR-2'],
    Number: ['FIN-1', 'HR-2', 'HR-10', 'IT-4'],
    Status: ['HR-10', 'IT-4', 'FIN-1', 'HR-2'],
  };
  for (const [column, order] of Object.entries(orders)) {
    await core.button(column).click();
    await expect(numbers).toHaveText(order);
  }
  await page.getByRole('link', { name: 'Purchasing' }).click();
  await page.getByRole('link', { name: 'All policies' }).click();
  await expect(page.locator('[aria-sort=ascending]')).toHaveText('Status');
  await page.getByRole('navigation', { name: 'Policies' }).getByRole('link').nth(1).click();
  await expect(page.getByRole('table', { name: 'By office' })).toBeVisible();
});

test('a long policy has contents, and its table scrolls on a phone', async () => {
  const { page } = core;
  await publish('LONG');
  await core.go('policies/LONG');
  const contents = page.getByRole('navigation', { name: 'Contents' });
  await expect(contents.getByRole('button')).toHaveCount(10);
  await look(page, 'reading-policy', true);
  await core.button('Claims').click();
  await expect(page.getByRole('heading', { name: 'Claims' })).toBeInViewport();
  await expect(page.getByRole('heading', { name: 'Claims' })).toBeFocused();

  await page.setViewportSize(PHONE);
  await expect(core.button('Claims')).toBeHidden();
  await contents.getByText('Contents').click();
  await core.button('Hotels and meals').click();
  await expect(page.getByRole('group', { name: 'Table, scrolls sideways' })).toBeInViewport();
  await expect(contents).toBeInViewport();
  for (const amount of ['£15', '£1,250']) expect(await lineCount(page.getByText(amount, { exact: true }))).toBe(1);
  await look(page, 'reading-table');
});

test('both searches show the passage, and open the policy there', async () => {
  const { page } = core;
  const amended = {
    '2021-01-01': { description: HANDBOOK.replace('lost passport', 'stolen laptop') },
    '2080-01-01': { description: HANDBOOK.replace('lost passport', 'missing badge') },
  };
  await publish('FOUND', { title: 'Field trips', 'fasti:amendments': amended });
  const passage = 'A stolen laptop must be reported to <Security> within one day.';
  const marks = page.locator('.prose mark');

  await page.keyboard.press('/');
  await page.keyboard.type('Laptop (stolen');
  await expect(page.locator('.results .found')).toHaveText([passage]);
  await look(page, 'reading-search', true);
  await page.keyboard.press('Enter');
  await expect(marks).toHaveText(['stolen', 'laptop']);
  await expect(marks.first()).toBeInViewport();

  await page.keyboard.press('/');
  await page.keyboard.type('badge');
  await page.getByRole('link', { name: 'A missing badge' }).click();
  await expect(marks.getByText('badge')).toBeInViewport();

  // "Within" is in every section, but only one passage has both words.
  await core.go('policies');
  await page.getByLabel('Search policies').fill('within laptop');
  await expect(page.locator('.found')).toHaveText([passage]);
  await expect(page.getByText(/^Only the texts in effect on .* were searched/)).toBeVisible();
  await look(page, 'reading-list-search', true);
  await page.setViewportSize(PHONE);
  await page.getByRole('link', { name: passage }).click();
  await expect(marks.getByText('laptop')).toBeInViewport();
  await expect(page.locator(':focus')).toHaveText(passage);

  await core.go('list/2020-06-01/all/all/trips%20passport');
  await page.getByRole('link', { name: 'A lost passport' }).click();
  await expect(marks.getByText('passport')).toBeInViewport();
});

test('changed rows keep their column names on Today, in the review and in the report', async () => {
  await publish('ROWS');
  const description = withLimit('1,200').replace('£15', '£10').replace(RATES[2]!, '| Cardiff | £130 | £12 | £800 | Manager |');
  await update('ROWS', { description, 'fasti:from': '2080-01-01', 'fasti:review': 'proposal' });
  const alan = await core.user('Alan', 'approver');
  const table = alan.page.locator('.difference table');

  for (const view of ['today', 'policies/ROWS/review', 'report/now/ROWS']) {
    await alan.go(view);
    await expect(table.getByRole('columnheader')).toHaveText(['City', 'Accommodation', 'Breakfast', 'Weekly limit', 'Authorization']);
    await expect(table.locator('td:first-child')).toHaveText(['London', 'Edinburgh', 'Cardiff']);
    await expect(table.getByRole('row', { name: 'London' }).locator('del, ins')).toHaveText(['£15', '£10']);
    await expect(table.getByRole('row', { name: 'Edinburgh' }).locator('del')).toHaveCount(5);
    await expect(table.getByRole('row', { name: 'Cardiff' }).locator('ins')).toHaveCount(5);
    await look(alan.page, `reading-rows-${view}`, view === 'today');
    if (!view.endsWith('review')) continue;

    await alan.page.setViewportSize(PHONE);
    await expect(table.getByText('£10', { exact: true })).toBeInViewport({ ratio: 1 });
    await alan.approveShown();
    await alan.page.setViewportSize(DESKTOP);
  }
  await alan.close();
});

test('a director signs off on the terms in effect, and a past text prints without today’s labels', async () => {
  const { page } = core;
  const amendments = {
    '2021-01-01': { description: withLimit('1,500'), 'fasti:implement_by': '2021-02-01' },
    '2022-01-01': { description: withLimit('1,800') },
    '2080-01-01': { description: withLimit('9,000') },
  };
  await publish('SIGN', { 'fasti:implement_by': '2020-02-01', 'fasti:amendments': amendments });
  await core.approve('SIGN');
  await core.go('policies/SIGN');

  for (const changes of [[], ['1,000', '1,800']]) {
    await page.getByRole('link', { name: 'Review and sign off' }).click();
    await expect(page.locator('.task')).toContainText('today’s terms, which include the amendment of Jan 1, 2022');
    await expect(page.locator('.prose')).toContainText('£1,800');
    await expect(page.locator('.task').locator('del, ins')).toHaveText(changes);
    await look(page, 'reading-sign-off');
    await core.button('Sign off').click();
    await expect(page.locator('.task')).toBeHidden();
  }
  await expect(page.locator('.duty .badge')).toHaveText(['Signed off late', 'Signed off late']);

  await page.emulateMedia({ media: 'print' });
  const todaysLabels = [/Version \d/, /approved it/, /In force/, /Signed off/];
  for (const label of todaysLabels) await expect(page.getByRole('main')).toContainText(label, { useInnerText: true });
  await core.go('policies/SIGN/2021-06-01');
  await expect(page.locator('.prose')).toContainText('£1,500');
  await expect(page.locator('.days')).toContainText(/No longer in force\s+Jan 1, 2021 to Dec 31, 2021/);
  for (const label of todaysLabels) await expect(page.getByRole('main')).not.toContainText(label, { useInnerText: true });
  await page.emulateMedia({ media: 'screen' });
  await look(page, 'reading-past');
});

test('a phone shows Approve and a successor without scrolling', async () => {
  await publish('OLD');
  await publish('NEW', { start_date: '2024-01-01', description: withLimit('2,000'), 'fasti:replaces': 'OLD', 'fasti:review': 'proposal' });
  const bea = await core.user('Bea', 'approver');
  await bea.go('policies/NEW/review');
  await bea.page.getByRole('navigation', { name: 'Contents' }).waitFor();
  await look(bea.page, 'reading-review', true);
  for (const size of [DESKTOP, PHONE]) {
    await bea.page.setViewportSize(size);
    await expect(bea.button('Approve')).toBeInViewport({ ratio: 1 });
  }
  await bea.approveShown();

  await bea.go('policies/OLD');
  await bea.page.getByRole('navigation', { name: 'Contents' }).waitFor();
  await expect(bea.page.getByRole('article').getByRole('link', { name: 'NEW' })).toBeInViewport();
  await look(bea.page, 'reading-replaced');
  await bea.close();
});

test('editors find drafts and pending changes from anywhere, and readers find no draft', async () => {
  await publish('SKETCH', { title: 'Boats', description: 'Rent a kayak.', 'fasti:review': 'draft' });
  await publish('ASKED', { title: 'Lakes', description: 'Bring a kayak.', 'fasti:review': 'draft' });
  await core.post('/v1/policies/ASKED/propose', {});
  await publish('RIVER', { title: 'Rivers', description: 'Swim.' });
  await update('RIVER', { description: 'Take a kayak.', 'fasti:review': 'proposal' });
  await core.page.keyboard.press('/');
  await core.page.keyboard.type('kayak');
  await expect(core.page.getByRole('link', { name: '[Draft] Boats' })).toBeVisible();
  await expect(core.page.getByRole('link', { name: '[Proposed] Lakes' })).toBeVisible();
  await core.page.getByRole('link', { name: '[Change pending] Rivers' }).click();
  await expect(core.page.locator('.prose')).toHaveText('Take a kayak.');

  const rae = await core.user('Rae', 'reader');
  await rae.button('Search').click();
  await rae.page.getByRole('searchbox').fill('rent kayak');
  await expect(rae.page.getByRole('dialog')).toContainText('No results');
  await rae.close();
});

test('the list’s search ignores quotes and the kind of apostrophe', async () => {
  await publish('CURLY', { description: 'The courier’s bill is paid **per** parcel.' });
  await publish('PLAIN', { description: "The courier's bill is paid per parcel." });
  await core.go('policies');
  for (const words of ["courier's", 'courier’s', '"per parcel"']) {
    await core.page.getByLabel('Search policies').fill(words);
    await expect(core.page.getByText(/^2 policies as of/)).toContainText(words);
  }
});

test('a start has its time only between the reader’s midnight and the network’s', async () => {
  await publish('EAST', { title: 'Hot desks', start_date: '2080-01-04' });
  const ken = await core.user('Ken', 'reader', { timezoneId: 'Asia/Tokyo' });
  const flag = ken.page.getByRole('link', { name: 'Hot desks starts' });
  const openTodayAt = async (moment: string) => {
    await ken.page.clock.setFixedTime(moment);
    await ken.go('today');
    await ken.page.reload();
  };

  await openTodayAt('2080-01-04T01:30:00+09:00');
  await expect(flag).toContainText(/Jan 4, 9:00\sAM GMT\+9/);
  await flag.click();
  await expect(ken.page.locator('.days')).toContainText(/In force: From Thu, Jan 4, 9:00\sAM GMT\+9/);
  await openTodayAt('2080-01-04T09:30:00+09:00');
  await expect(flag).toHaveText('Hot desks starts');
  await ken.close();
});
