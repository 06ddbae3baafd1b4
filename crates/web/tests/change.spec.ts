// An author changes a policy with one button, an approver works through the requests, and a director sees only what they can do.

import { readFileSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

const TEXT = '## Purpose\n\nFunds go to clubs that train children under 14.\n\n## Limits\n\nA club gets up to $5,000 a year. It reports how it spent the money.';

let core: Office, denver: Office;

test.beforeEach(async ({ browser }) => {
  [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
});
test.afterEach(() => Promise.all([core.close(), denver.close()]));

const policyAt = (office: Office, id: string) => expect.poll(async () => (await office.api.get(`/v1/policies/${id}`)).json());
const update = (office: Office, policy_id: string, fields: object) => office.post('/v1/publish', { type: 'policy_update', payload: { policy_id, ...fields } });
const termsOn = async (id: string, day: string) => (await core.get(`/v1/policies/${id}/terms?on=${day}`)).payload;
const marks = ({ page }: Office) => page.getByRole('region', { name: 'Changes', exact: true }).locator('del, ins');
const decision = ({ page }: Office) => page.getByRole('region', { name: 'Decision' });

async function publish(policy_id: string, fields: object) {
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: '2024-04-01', description: TEXT, ...fields } });
  await policyAt(denver, policy_id).toMatchObject({ policy: policy_id });
}

/** The accessibility rules take several seconds, so only the main views are checked with them. */
async function picture({ page }: Office, name: string, asksRules = false) {
  if (!asksRules && !process.env.FASTI_PAGE_PICTURES) return;
  const size = page.viewportSize()!;
  await look(page, `change-${name}`, asksRules);
  await page.setViewportSize(size);
}

test('a date moves without a question, and an approver decides, reverts and goes on to the next request', async () => {
  await core.logIn();
  await core.go('start');
  await expect(core.page.getByText(/midnight in this time zone: UTC\. Approval is optional/)).toBeVisible();
  await picture(core, 'start');
  await core.go('policies');
  await core.page.getByText('No policies yet.').waitFor();
  await expect(core.page.getByRole('main').getByRole('button')).toHaveText(['New policy']);
  await picture(core, 'empty');

  const meeting = { time: '09:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=MONTHLY;BYDAY=1MO' };
  await publish('YSP', { title: 'Youth Sports', budget: 300_000, 'fasti:meeting': meeting, 'fasti:implement_by': dayFromToday(9) });
  await publish('PARK', { title: 'Park Hours' });
  await update(denver, 'PARK', { 'fasti:from': '2080-01-01', closes: '11 PM', 'fasti:review': 'proposal' });
  const dan = await denver.user('Dan');
  await dan.go('policies/YSP');
  await expect(dan.page.getByRole('article').getByRole('button')).toHaveText(['Change', /^More/]);
  await expect(dan.page.getByRole('article').locator('.badge')).toHaveText(['In force']);
  await expect(dan.page.getByText('Funds go to clubs')).toBeInViewport();
  // Denver neither created the policy nor approves policies.
  await dan.button('More').click();
  await expect(dan.page.locator('.menu.actions > *')).toHaveText(['Request approval', 'Replace…', 'To have it suspended, ask Core or an office that approves.']);
  await picture(dan, 'policy', true);
  await dan.page.keyboard.press('Escape');

  await dan.button('Change').click();
  await dan.page.getByLabel('Effective date').fill('2024-06-01');
  await dan.page.getByLabel('Reason (optional)').fill('The fields open late.');
  await expect(dan.page.getByLabel('As a correction'), 'dates need no answer').toHaveJSProperty('validity.valueMissing', false);
  await dan.button('Save and request approval').click();
  await expect(marks(dan)).toHaveText(['Apr 1, 2024', 'Jun 1, 2024']);
  await expect(decision(dan)).toContainText(/Waiting for an approver at Core.*Your office does not approve policies/s);
  await picture(dan, 'review-author');

  // The administrator wrote the published terms.
  await policyAt(core, 'YSP').toMatchObject({ changed: true });
  await core.review('YSP');
  await expect(decision(core)).toContainText(/published terms that you wrote.*Sign in as another approver/);
  await expect(decision(core).locator('.verdicts button')).toHaveText(['Reject…']);
  await picture(core, 'review-blocked');

  const ann = await core.user('Ann', 'approver');
  await expect(ann.page.getByRole('link', { name: /^Today/ })).toHaveAttribute('aria-current', 'page');
  await ann.page.getByRole('article', { name: 'Youth Sports' }).getByRole('link', { name: 'Review', exact: true }).click();
  await expect(ann.page.getByRole('region', { name: 'Reason' })).toContainText('The fields open late.');
  await expect(ann.page.getByRole('main').getByRole('button')).toHaveText(['Approve', 'Reject…', 'Correct and send back…']);
  await picture(ann, 'review', true);
  await ann.approveShown();
  await picture(ann, 'approved');
  await ann.page.getByRole('link', { name: 'Next: Park Hours' }).click();
  await expect(marks(ann)).toHaveText(['11 PM']);
  await ann.approveShown();
  await expect(ann.page.getByText('No other request is waiting')).toBeVisible();

  await ann.go('policies/YSP');
  await picture(ann, 'policy-approved');
  await ann.button('Revert approval…').click();
  await expect(ann.page.getByRole('dialog')).toContainText('The previous version applies again');
  await picture(ann, 'revert');
  await ann.choose('Revert approval');
  await policyAt(denver, 'YSP').toMatchObject({ changed: true, terms: { standing: 'in_force', payload: { start_date: '2024-04-01' } } });
  await expect(ann.page.getByText('A change by Dan (Denver) awaits approval.')).toBeVisible();
  await expect(ann.button('Revert approval…')).toBeHidden();
  await expect(ann.page.locator('main .primary')).toHaveText(['Review']);
  await picture(ann, 'policy-pending');
  expect(await termsOn('PARK', '2080-01-01'), 'the other approval stands').toMatchObject({ closes: '11 PM' });
  await Promise.all([dan.close(), ann.close()]);
});

test('changed terms need a day, custom fields keep their types, and an earlier end names its deadline', async () => {
  const custom = { budget: 300_000, code: '007', is_federal: false, rates: { day: 5, night: 7 }, obsolete: 'x' };
  await publish('FUND', { ...custom, 'fasti:deadlines': { Report: '2080-03-31' } });
  const maria = await core.user('Maria');
  const { page } = maria;
  await maria.go('policies/FUND');
  await maria.button('Change').click();
  await page.getByLabel('Budget').fill('325,000');
  await expect(page.getByLabel('Budget')).toHaveJSProperty('validationMessage', 'Enter a number without separators or units, such as 1250.5.');
  await page.getByLabel('Budget').fill('325000');
  await page.getByLabel('Code').fill('008');
  await page.getByLabel('Is federal').check();
  await page.getByLabel('Rates').fill('{"day": 6, "night": 7}');
  await page.locator('.custom', { hasText: 'Obsolete' }).getByRole('button').click();
  await maria.button('Add field').click();
  await page.keyboard.type('title');
  await expect(page.getByLabel('Name of field 5')).toHaveJSProperty('validationMessage', 'Another field has this name.');
  await page.getByLabel('Name of field 5').fill('seats');
  await page.getByLabel('Type of field 5').selectOption('Number');
  await page.getByLabel('Value of field 5').fill('12');
  await expect(page.getByLabel('As a correction')).toHaveJSProperty('validity.valueMissing', true);
  await page.getByLabel('Changes apply from').fill('2079-01-01');
  await picture(maria, 'form', true);
  await maria.button('Save and request approval').click();
  await expect(decision(maria)).toContainText('Approving needs the Approver role');
  await picture(maria, 'review-fields');
  await core.approve('FUND');
  expect(await termsOn('FUND', '2078-12-31')).toMatchObject(custom);
  const amended = await termsOn('FUND', '2079-01-01');
  expect([amended, amended.obsolete]).toMatchObject([{ budget: 325_000, code: '008', is_federal: true, rates: { day: 6, night: 7 }, seats: 12 }, undefined]);

  await maria.button('Change').click();
  await page.getByLabel('End date').fill('2080-03-15');
  await maria.button('Save and request approval').click();
  await maria.dismiss('The deadline "Report" on Mar 31, 2080 still applies');

  await maria.go('report/now/FUND');
  await page.getByRole('article').waitFor();
  await picture(maria, 'report');
  const [download] = await Promise.all([page.waitForEvent('download'), maria.button('Export CSV').click()]);
  expect(readFileSync(await download.path(), 'utf8').trim().split('\r\n')).toEqual(['"Number","Title","Status","Effective date","End date","Sign-off due","Core","Denver"', expect.stringMatching(/^"FUND",/)]);
  await maria.close();
});

test('an approver’s own removal is no update, and is compared with their approval', { tag: '@slow' }, async () => {
  await publish('MILES', { rate: 60 });
  await update(core, 'MILES', { 'fasti:from': '2080-02-01', meals: 90, 'fasti:review': 'proposal' });
  await update(core, 'MILES', { 'fasti:from': '2080-03-01', rate: 70, 'fasti:review': 'proposal' });
  const kim = await core.user('Kim', 'approver');
  await kim.review('MILES');
  await kim.page.getByRole('group', { name: /Feb 1, 2080/ }).getByRole('button', { name: 'Reject this change…' }).click();
  await kim.page.getByRole('dialog').getByLabel('Reason').fill('Too much');
  await kim.choose('Reject');
  await kim.notice('Your rejection').waitFor();
  // Another user's edit is an update, even if it arrives while the whole version is open.
  await kim.page.getByRole('link', { name: 'Read the whole proposed version' }).click();
  await update(core, 'MILES', { title: 'Mileage', 'fasti:review': 'proposal' });
  await kim.page.getByRole('link', { name: 'Review', exact: true }).click();
  await kim.button('I’ve reviewed the update').click();
  await kim.approveShown();
  await kim.go('policies/MILES/2080-03-01');
  await kim.more('Remove amendment…');
  await kim.choose('Remove amendment');
  await expect(marks(kim)).toHaveText(['70', '60']);
  await expect(decision(kim)).toContainText('You can’t approve your own changes or requests.');
  await expect(kim.page.getByText(/Changed while you were reading|Changes since your last review/)).toHaveCount(0);

  await publish('NEW', { 'fasti:review': 'proposal' });
  await kim.review('NEW');
  await picture(kim, 'review-new');
  await kim.approveShown();
  await kim.button('Revert approval…').click();
  await expect(kim.page.getByRole('dialog')).toContainText('There is no earlier version');
  await kim.choose('Revert approval');
  await policyAt(core, 'NEW').toMatchObject({ state: 'withdrawn' });
  await kim.close();
});

test('a version keeps its title and author when a conflict is resolved', { tag: '@slow' }, async () => {
  await publish('SPLIT', {});
  await core.cut(denver);
  await update(core, 'SPLIT', { title: 'Grants', budget: 1 });
  await update(denver, 'SPLIT', { title: 'Athletes', seats: 2 });
  await core.cut();
  await expect.poll(async () => (await core.get('/v1/conflicts')).conflicts.filter(({ uid }: { uid: string }) => uid === 'policy-SPLIT'), { timeout: 40_000 }).toHaveLength(1);
  await core.logIn();
  await core.go('policies/SPLIT/history');
  const versions = core.page.getByRole('region', { name: 'Versions' }).getByRole('link');
  await expect(versions).toHaveText(['Merged edits', 'Version 3', 'Version 2', 'Version 1']);
  await picture(core, 'history');
  await core.go('policies/SPLIT');
  await core.conflict('Grants').getByRole('group', { name: 'Core' }).getByRole('button').click();
  await core.notice('Resolved').waitFor();
  await core.go('policies/SPLIT/history');
  await expect(versions).toHaveText(['Version 4', 'Version 3', 'Version 2', 'Version 1']);
});

test('a policy names a renamed office by its current name', async () => {
  const { office } = await denver.get('/v1/status');
  const rename = async (name: string) => expect((await core.api.patch(`/v1/members/${office}`, { data: { name } })).ok()).toBe(true);
  await publish('RENAMED', { 'fasti:offices': ['Denver'] });
  await rename('Boulder');
  await core.logIn();
  await core.go('policies/RENAMED');
  await core.button('Change').click();
  await expect(core.page.getByRole('checkbox', { name: 'Boulder' })).toBeChecked();
  await expect(core.page.getByText('Denver', { exact: true })).toHaveCount(0);
  await rename('Denver');
});

test('the audit report keeps a rejection after a later approval, and prints every version', async () => {
  await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'AUDIT', title: 'AUDIT', start_date: '2024-04-01' } });
  await update(denver, 'AUDIT', { limit: 1, 'fasti:review': 'proposal' });
  await policyAt(core, 'AUDIT').toMatchObject({ changed: true });
  await core.post('/v1/policies/AUDIT/reject', { reason: 'Too low' });
  await policyAt(denver, 'AUDIT').toMatchObject({ changed: false });
  await update(denver, 'AUDIT', { limit: 2, 'fasti:review': 'proposal' });
  await policyAt(core, 'AUDIT').toMatchObject({ changed: true });
  await core.post('/v1/policies/AUDIT/approve', {});
  await core.logIn();
  await core.go('report');
  const sheet = core.page.getByRole('article', { name: /AUDIT/ });
  await expect(sheet.locator('.rejection')).toContainText('Too low');
  await expect(sheet.locator('.evidence')).toHaveCount(1);
  await core.page.evaluate(() => dispatchEvent(new Event('beforeprint')));
  await expect(sheet.locator('.evidence')).toHaveCount(2);
});
