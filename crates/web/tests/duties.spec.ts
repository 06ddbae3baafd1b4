// Today tells each user what they owe.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

/** Uses the user's session, but not the web UI. */
const publishAs = async ({ page, node }: Office, data: object) => expect((await page.request.post('/v1/publish', { data, headers: { origin: node.http } })).ok()).toBe(true);

test('the responsible user sees an overdue sign-off, and an author sees a rejection', async () => {
  const payload = { policy_id: 'MEALS', title: 'Meals', start_date: dayFromToday(-60), 'fasti:implement_by': dayFromToday(-9) };
  await core.post('/v1/publish', { type: 'policy_start', payload });
  const kim = await core.user('Kim', 'approver');
  const dana = await core.user('Dana');
  await dana.go('today');
  await expect(dana.page.getByText('You’re all caught up.')).toBeVisible();

  await core.go('users');
  await expect(core.page.getByText('No user is responsible')).toBeVisible();
  await core.button('Edit: Dana').click();
  await core.page.getByLabel('Responsible for sign-offs').check();
  await core.choose('Save');
  await core.dismiss('“Dana” was updated.');

  const data = { type: 'policy_update', payload: { policy_id: 'MEALS', description: 'Up to $75.', 'fasti:review': 'proposal' } };
  await publishAs(dana, data);
  await kim.go('today');
  await expect(kim.page.getByRole('article').filter({ hasText: 'pending your approval' })).toHaveCount(1);
  await kim.close();
  // The node's token wrote the published terms, so it cannot give their first approval.
  await core.go('today');
  await expect(core.page.getByRole('article', { name: 'Meals' })).toHaveText([/^Overdue: your office’s sign-off/]);
  await core.post('/v1/policies/MEALS/reject', { reason: 'The budget allows $60.' });
  const duties = dana.page.getByRole('article', { name: 'Meals' });
  await expect(duties).toHaveText([/^Overdue: your office’s sign-off/, /rejected your proposal.*The budget allows \$60/]);
  // The news arrives without a reload, and its time cannot go stale.
  await expect(dana.page.getByRole('region', { name: 'Since your last visit' })).toContainText(/rejected the proposal.*\d:\d\d/);
  await look(dana.page, 'duties', true);

  await duties.last().getByRole('link').click();
  await expect(dana.page.locator('article .rejection')).toBeVisible();
  await dana.go('today');
  await duties.getByRole('button', { name: 'Dismiss' }).click();
  await expect(duties).toHaveCount(1);
  await expect(duties.getByRole('link')).toHaveAttribute('href', '#/policies/MEALS/sign-off/original');
  // The page opens from the cache, whose version may be outdated.
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  await dana.page.route('**/v1/policies/MEALS', (route) => released.then(() => route.continue()));
  await duties.getByRole('link').click();
  await expect(dana.button('Sign off')).toBeDisabled();
  release();
  await dana.button('Sign off').click();
  await dana.button('Retract sign-off').waitFor();
  await expect(dana.page.getByText('has a newer version')).toBeHidden();
  await dana.go('today');
  await expect(dana.page.getByText('You’re all caught up.')).toBeVisible();
  await dana.go('policies/MEALS');
  await expect(dana.page.locator('aside .rejection')).toBeVisible();
  await expect(dana.page.locator('article .rejection')).toBeHidden();
  await look(dana.page, 'old-rejection');
  await dana.close();
});

test('a duty signs its own request, and views tell current terms from future ones', async () => {
  const { page } = core;
  const text = (limit: number) => `Keep receipts.\n\n## Hotels\n\nUp to $${limit}.`;
  const from = dayFromToday(10);
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'TRAVEL', title: 'Travel', start_date: '2020-01-01', description: text(50), 'fasti:implement_by': '2020-02-01' } });
  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'TRAVEL', 'fasti:from': from, description: text(75), 'fasti:implement_by': dayFromToday(20) } });
  await core.go('today');
  await page.getByRole('article', { name: 'Travel' }).filter({ hasText: 'amendment' }).getByRole('link').click();
  await expect(page.getByLabel('Terms to sign off')).toHaveValue(from);
  await expect(page.locator('.prose')).toContainText('$75');
  await expect(page.locator('article .badge')).toHaveText(['Upcoming']);
  await expect(page.locator('.periods .badge')).toHaveText(['In force', 'Upcoming']);
  await look(page, 'sign-off-request', true);
  await core.button('Sign off').click();
  await expect(page.locator('.duty .badge')).toHaveText(['Overdue', 'Signed off']);
  await expect(page.locator('aside .total')).toHaveText([/^As first issued.*: 0 of/, /^Amendment.*: 1 of/]);

  await core.go('report/now/TRAVEL');
  await expect(page.locator('.periods .of-text p')).toHaveText(['Hotels', 'Up to $5075.']);
  await expect(page.locator('.duty').first()).toContainText('As first issued · Due Feb 1, 2020');
  await expect(page.locator('.evidence, .sheet > .facts').filter({ hasText: 'Sign-off due' })).toHaveCount(0);
  await look(page, 'report-timeline');
  await core.go('policies/TRAVEL');
  await core.more('Replace…');
  await expect(page.getByText('amendments that begin later')).toBeVisible();
  await page.getByLabel('Effective date').fill(from);
  await expect(page.getByText('amendments that begin later')).toBeHidden();
  await page.keyboard.press('Escape');
  await core.button('Change').click();
  await expect(page.getByText('25 MiB')).toBeVisible();
});

test('an author gets a discarded draft back, and staff manage only their own events', async () => {
  const ann = await core.user('Ann Lee');
  const data = { type: 'policy_start', payload: { policy_id: 'LAYOFFS', title: 'Layoffs', start_date: dayFromToday(30), 'fasti:review': 'draft' } };
  await publishAs(ann, data);
  await core.post('/v1/publish', { type: 'policy_cancel', payload: { policy_id: 'LAYOFFS' } });
  await ann.go('today');
  const duty = ann.page.getByRole('article', { name: 'Layoffs' });
  await expect(duty).toContainText('discarded your draft');
  await duty.getByRole('button', { name: 'Undo' }).click();
  await expect(duty).toBeHidden();
  expect((await core.get('/v1/policies/LAYOFFS')).content.status).toBe('confirmed');
  await ann.close();

  await core.go('users');
  await expect(core.page.getByLabel('Role')).toHaveValue('staff');
  await core.post('/v1/events', event('Budget', 1, '09:00'));
  const sam = await core.user('Sam', 'staff');
  await sam.calendar('Day', dayFromToday(1));
  await sam.button('Everyone').click();
  await sam.add('Huddle 2pm');
  await sam.event('Budget').click();
  await expect(sam.panel.getByRole('heading')).toHaveText('Budget');
  await expect(sam.panel.getByRole('button', { name: /^(Edit|Delete)$/ })).toHaveCount(0);
  await sam.page.keyboard.press('Escape');
  await sam.event('Huddle').click();
  await sam.enter('Title', 'Stand-up');
  await expect.poll(async () => (await core.get('/v1/search?words=Stand-up')).events).toHaveLength(1);
  await sam.go('policies/MEALS');
  await expect(sam.page.getByRole('button', { name: /^(Change|More|Retract sign-off)/ })).toHaveCount(0);
  await sam.close();
});
