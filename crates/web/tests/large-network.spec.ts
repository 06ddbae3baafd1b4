// The policy table on a real node with 5,000 policies and 40 member offices, of which 39 have joined but do not run.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@playwright/test';
import { Office, dayFromToday, nodes } from './office';

const [POLICIES, OFFICES, BATCH] = [5000, 40, 500];

test.setTimeout(600_000);
test.use({ actionTimeout: 120_000 });

test('the table lists, filters and exports every policy and office', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  const home = mkdtempSync(join(tmpdir(), 'fasti-offices-'));
  for (let number = 1; number < OFFICES; number++) {
    const { ticket } = await core.post('/v1/invite', { name: `Office ${10 + number}` });
    execFileSync(process.env.FASTI_PROGRAM!, ['join', ticket as string, '--dir', join(home, String(number))], { stdio: 'pipe' });
  }
  rmSync(home, { recursive: true });
  for (let first = 0; first < POLICIES; first += BATCH) {
    const payloads = Array.from({ length: BATCH }, (_, index) => ({ policy_id: `P-${first + index}`, title: `Policy ${first + index}`, start_date: dayFromToday(-20) }));
    await core.post('/v1/publish', payloads.map((payload) => ({ type: 'policy_start', payload })));
  }
  for (const policy_id of ['P-7', 'P-4999']) {
    await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id, 'fasti:implement_by': dayFromToday(-5) } });
    await core.approve(policy_id);
  }
  await core.post('/v1/policies/P-4999/sign-off', {});

  await core.logIn();
  await core.go('compliance');
  await expect(page.getByText(/^5,000 policies as of/)).toBeVisible({ timeout: 300_000 });
  await expect(page.getByRole('columnheader')).toHaveCount(1 + OFFICES);
  await expect(page.locator('tbody tr')).toHaveCount(50);
  const [download] = await Promise.all([page.waitForEvent('download'), core.button('Export CSV').click()]);
  const rows = readFileSync(await download.path(), 'utf8').trim().split('\r\n').slice(1);
  expect(new Set(rows.map((row) => row.split(',')[0])).size).toBe(POLICIES);

  await page.getByRole('group', { name: 'Status' }).getByRole('button', { name: 'Overdue' }).click();
  await expect(page.getByRole('rowheader').getByRole('link')).toHaveCount(2);
  await page.getByLabel('Search policies').fill('p-4999');
  await expect(page.locator('tbody').getByRole('cell')).toHaveText([/Signed off/, ...Array<RegExp>(OFFICES - 1).fill(/Overdue/)]);

  // Twenty tabs ask after each change. The time is logged, not asserted.
  const duties = () => Promise.all(Array.from({ length: 20 }, async () => (await core.get('/v1/duties')).duties.length as number));
  expect(new Set(await duties())).toEqual(new Set([1]));
  await core.post('/v1/policies/P-7/sign-off', {});
  const start = Date.now();
  expect(new Set(await duties())).toEqual(new Set([0]));
  console.log(`20 lists of duties after a sign-off: ${Date.now() - start} ms`);
  await core.close();
});
