// The dialog for a write that the node refuses until it is confirmed. The node starts two days in the past, and FASTI_CLOCK names
// the file with its offset.

import { writeFileSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

const CLEARS = 'clears a late, overdue or missed mark';

let core: Office;

test.beforeAll(async ({ browser }) => {
  const office = await Office.open(browser, nodes()[0]!);
  for (const policy_id of ['LATE', 'UNDO']) {
    const payload = { policy_id, title: policy_id, start_date: '2020-01-01', 'fasti:implement_by': '2020-06-01' };
    await office.post('/v1/publish', { type: 'policy_start', payload });
  }

  writeFileSync(process.env.FASTI_CLOCK!, '+0');
  await expect.poll(async () => (await office.get('/v1/report')).made).toBeGreaterThan(Date.now() - 60_000);
  await office.close();
});
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
});
test.afterEach(() => core.close());

test('a save and its approval clear an overdue mark only after a confirmation', async () => {
  const [dan, sue] = [await core.user('Dan'), await core.user('Sue', 'approver')];
  const queries: string[] = [];
  dan.page.on('request', (request) => {
    const { pathname, search } = new URL(request.url());
    if (pathname.endsWith('/save')) queries.push(search);
  });

  await dan.go('policies/LATE');
  await dan.button('Change').click();
  await dan.page.getByLabel('Sign-off due').fill('2080-06-01');
  await dan.button('Save and request approval').click();
  await expect(dan.page.getByRole('dialog')).toContainText(/clears a late, overdue or missed mark.*overdue since Jun 1, 2020 → open until Jun 1, 2080/);
  await look(dan.page, 'confirmation', true);
  await dan.choose('Cancel');
  expect(await core.get('/v1/policies/LATE')).toMatchObject({ changed: false });

  await dan.button('Save and request approval').click();
  await dan.choose('Continue anyway');
  await dan.page.locator('div.changes').waitFor();
  expect(queries).toEqual(['', '', '?confirm=true']);

  await sue.review('LATE');
  await expect(sue.page.locator('div.changes').locator('del, ins')).toHaveText(['Jun 1, 2020', 'Jun 1, 2080', 'Overdue · Due Jun 1, 2020', 'Open · Due Jun 1, 2080']);
  await sue.button('Approve').click();
  await expect(sue.page.getByRole('dialog')).toContainText(CLEARS);
  await sue.choose('Continue anyway');
  await expect.poll(async () => (await core.get('/v1/policies/LATE/terms')).payload['fasti:implement_by']).toBe('2080-06-01');
  await Promise.all([dan.close(), sue.close()]);
});

test('an undo that clears an overdue mark needs a confirmation', async () => {
  await core.approve('UNDO');
  await core.post('/v1/publish?confirm=true', { type: 'policy_update', payload: { policy_id: 'UNDO', 'fasti:implement_by': '2080-06-01' } });
  const eve = await core.user('Eve');
  await eve.review('UNDO');
  await eve.button('Discard change').click();
  await eve.choose('Discard change');
  await eve.undo('The approved version was restored');
  await expect(eve.page.getByRole('dialog')).toContainText(CLEARS);
  await eve.choose('Cancel');
  await eve.dismiss('The change was not saved');
  expect(await core.get('/v1/policies/UNDO')).toMatchObject({ changed: false });

  await eve.page.keyboard.press('Control+z');
  await eve.choose('Continue anyway');
  await expect.poll(() => core.get('/v1/policies/UNDO')).toMatchObject({ changed: true });
  await eve.close();
});
