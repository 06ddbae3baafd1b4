// Reasons in forms, reviews and history, and the passages of a conflict.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
});
test.afterEach(() => core.close());

const publish = (policy_id: string, fields: object, envelope = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: 'Travel', start_date: '2020-01-01', ...fields }, ...envelope });
const update = (office: Office, policy_id: string, fields: object, envelope = {}) => office.post('/v1/publish', { type: 'policy_update', payload: { policy_id, ...fields }, ...envelope });

/** Checks the layout at every width, and the accessibility rules if asked. */
async function check({ page }: Office, name: string, asksRules = false) {
  if (!asksRules && !process.env.FASTI_PAGE_PICTURES) return;
  const size = page.viewportSize()!;
  await look(page, name, asksRules);
  await page.setViewportSize(size);
}

test('an author and an approver say why, and the history has both reasons', async () => {
  await publish('WHY', { description: 'Meals are paid up to $50.' }, { time: '2024-03-01T17:00:00Z' });
  const [ann, kim] = [await core.user('Ann'), await core.user('Kim', 'approver')];
  await ann.go('policies/WHY');
  await ann.button('Change').click();
  await ann.page.getByLabel('Text', { exact: true }).fill('Meals are paid up to $60.');
  await ann.page.getByLabel('Changes apply from').fill('2080-01-01');
  await ann.page.getByLabel('Reason (optional)').fill('Prices rose <b>again</b>');
  await check(ann, 'reason-form');
  await ann.button('Save and request approval').click();
  await ann.page.locator('div.changes').waitFor();

  await kim.review('WHY');
  await expect(kim.page.getByRole('region', { name: 'Reason' }).locator('blockquote')).toHaveText(['Prices rose <b>again</b>']);
  await check(kim, 'reason-review');
  await kim.page.getByText('Add a reason').click();
  await kim.page.getByLabel('Reason (optional)').fill('Within the budget');
  await check(kim, 'reason-decision', true);
  await kim.button('Approve').click();
  await kim.page.getByRole('link', { name: 'Open policy' }).click();
  await expect(kim.page.getByRole('list', { name: 'Reasons' })).toHaveText(/^Kim \(Core\) approved it.*Within the budget$/);

  await kim.page.getByRole('link', { name: 'History' }).click();
  const history = kim.page.getByRole('list', { name: 'History' });
  await expect(history.locator('.why')).toHaveText(['Within the budget', 'Prices rose <b>again</b>']);
  await expect(history.getByRole('listitem').last()).toContainText(/changed .*Mar 1, 2024.*10:00.*, recorded /);
  await check(kim, 'reason-history');
  await Promise.all([ann.close(), kim.close()]);
});

test('a conflict shows only the passages that clash', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  const text = (meals: number, fare: string) => `Keep each receipt. Meals are paid up to $${meals}. File within ten days.\n\nAsk your manager first. Book the ${fare} fare.`;
  await publish('CLASH', { description: text(50, 'cheapest') });
  await expect.poll(async () => (await denver.api.get('/v1/policies/CLASH')).ok()).toBe(true);
  await core.cut(denver);
  await update(core, 'CLASH', { description: text(60, 'cheapest') }, { time: new Date().toISOString() });
  await update(denver, 'CLASH', { description: text(70, 'fastest') });
  await core.cut();
  await expect.poll(async () => (await core.get('/v1/conflicts')).conflicts.length, { timeout: 40_000 }).toBe(1);

  await core.logIn();
  await core.go('policies/CLASH');
  const conflict = core.conflict('has conflicting texts');
  await expect(conflict.locator('.author strong')).toHaveText(['Denver', 'Core']);
  await expect(conflict.locator('mark')).toHaveText(['70', '60']);
  await expect(conflict).toContainText(/Core\s+changed .*, recorded /);
  const merged = conflict.getByText('Book the fastest fare.');
  await expect(merged.first()).toBeHidden();
  await check(core, 'passages', true);
  for (const summary of await conflict.getByText('Show the whole text').all()) await summary.click();
  await expect(merged.filter({ visible: true })).toHaveCount(2);

  await conflict.getByText('Add a reason').click();
  await core.page.getByLabel('Reason (optional)').fill('The budget allows $60');
  await conflict.getByRole('group', { name: 'Core' }).getByRole('button').click();
  await expect(conflict).toBeHidden();
  expect((await core.get('/v1/events/policy-CLASH')).description).toBe(text(60, 'fastest'));
  expect((await core.get('/v1/events/policy-CLASH/history')).edits.at(-1).reason).toBe('The budget allows $60');
  await denver.close();
});

test('a rejected change that clashes with a later amendment is resolved by its author @slow', async () => {
  const text = (meals: number, cents: number) => `Meals: $${meals}. Mileage: ${cents} cents.`;
  await publish('CARRY', { description: text(50, 60) });
  await update(core, 'CARRY', { 'fasti:from': '2080-02-01', description: text(60, 60), 'fasti:review': 'proposal' });
  await update(core, 'CARRY', { 'fasti:from': '2080-03-01', description: text(65, 70), 'fasti:review': 'proposal' });
  await core.post('/v1/policies/CARRY/reject', { reason: 'Too much', only: ['2080-02-01'] });
  await core.logIn();
  await core.go('today');
  const card = core.page.getByRole('article').filter({ hasText: 'clashes with a change that was rejected or removed' });
  await expect(card.locator('mark')).toHaveText(['65', '50']);
  await check(core, 'passages-of-amendment', true);
  await card.getByRole('button', { name: 'Use the wording without that change' }).click();
  await core.acceptWarnings(core.notice('Resolved'));
  await expect(card).toBeHidden();
  await expect.poll(async () => (await core.get('/v1/events/policy-CARRY'))['fasti:policy'].amendments['2080-03-01'].description).toBe(text(50, 70));
});

test('an amendment’s conflict shows values that have no passage in common @slow', async () => {
  const meeting = (title: string) => ({ time: '09:00', timeZone: 'UTC', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO', title });
  const terms = (name: string, ...more: string[]) => ({ sports: [name, ...more], 'fasti:meeting': { ...meeting(`${name} review`), ...(more.length > 0 && { except: ['2080-03-04'] }) } });
  await publish('WHOLE', { title: 'Equipment', ...terms('Soccer') });
  await update(core, 'WHOLE', { 'fasti:from': '2080-02-01', ...terms('Tennis'), 'fasti:review': 'proposal' });
  await update(core, 'WHOLE', { 'fasti:from': '2080-03-01', ...terms('Rugby', 'Golf'), 'fasti:review': 'proposal' });
  await core.post('/v1/policies/WHOLE/reject', { reason: 'No courts', only: ['2080-02-01'] });
  await core.logIn();
  await core.go('today');
  const cards = core.conflict('Equipment');
  await expect(cards).toHaveText([/Rugby.*Soccer/s, /Rugby.*Soccer/s]);
  await check(core, 'conflict-of-whole-values');
  await core.post('/v1/policies/WHOLE/reject', { reason: 'Not now' });
});

test('a conflict that outlasts an erasure offers the version from before the amendment @slow', async () => {
  const text = (meals: number, cents: number) => `Meals: $${meals}. Mileage: ${cents} cents.`;
  await publish('ERASED', { description: text(50, 60) });
  await update(core, 'ERASED', { 'fasti:from': '2080-02-01', description: text(60, 60), 'fasti:review': 'proposal' });
  await update(core, 'ERASED', { 'fasti:from': '2080-03-01', description: text(65, 70), 'fasti:review': 'proposal' });
  await core.post('/v1/policies/ERASED/reject', { reason: 'Too much', only: ['2080-02-01'] });
  await core.post('/v1/erasures?confirm=true', { events: ['policy-ERASED'], keep_present: true });
  await core.logIn();
  await core.go('today');
  const card = core.page.getByRole('article').filter({ hasText: 'had a conflict when the policy’s history was erased' });
  await expect(card.locator('mark')).toHaveText(['65', '70', '50', '60']);
  await check(core, 'conflict-after-erasure');
  await card.getByRole('button', { name: 'Use the version from before the amendment' }).click();
  await core.acceptWarnings(core.notice('Resolved'));
  await expect(card).toBeHidden();
  await expect.poll(async () => (await core.get('/v1/events/policy-ERASED'))['fasti:policy'].amendments['2080-03-01'].description).toBe(text(50, 60));
});

test('the node takes a removed amendment out of a pending one in the same paragraph @slow', async () => {
  const text = (meals: number, cents: number) => `Meals: $${meals}. Mileage: ${cents} cents.`;
  await publish('GONE', { description: text(50, 60), 'fasti:amendments': { '2080-02-01': { description: text(60, 60) } } });
  await update(core, 'GONE', { 'fasti:from': '2080-03-01', description: text(60, 70), 'fasti:review': 'proposal' });
  await core.logIn();
  await core.go('policies/GONE/2080-02-01');
  await core.more('Remove amendment…');
  await core.page.getByLabel('Reason (optional)').fill('Never funded');
  await core.choose('Remove amendment');
  await expect(core.page.getByRole('region', { name: 'Reason' }).locator('blockquote')).toHaveText(['Never funded']);
  expect((await core.get('/v1/events/policy-GONE'))['fasti:policy'].amendments['2080-03-01'].description).toBe(text(50, 70));
});
