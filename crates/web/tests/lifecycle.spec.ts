// The web UI gives the command line's stage and standing after each transition in tests/cases/lifecycle.txt.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test, type Locator } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

type Step = [policy: string, command: string, stage: string, standing: string, value: string, listing: string];

const lines = readFileSync('../../tests/cases/lifecycle.txt', 'utf8').trim().split('\n').slice(1);
const steps = lines.map((line) => line.split('|').map((cell) => cell.trim()) as Step);
const capitalized = (word: string): string => word[0]!.toUpperCase() + word.slice(1);
const statusIn = (place: Locator): Locator => place.locator('.policy-status > span');

async function downloadFrom(control: Locator): Promise<string> {
  const download = control.page().waitForEvent('download');
  await control.click();
  return readFileSync(await (await download).path(), 'utf8');
}

test('the page, the list, the report and its CSV agree after each transition', async ({ browser }) => {
  test.setTimeout(400_000);
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  const run = (command: string) => execFileSync(process.env.FASTI_PROGRAM!, ['policy', ...command.split(' '), '--dir', core.node.dir], { stdio: 'pipe' });
  await core.logIn();
  run('four-eyes off');

  for (const [policy, command, stageWords, standing, , listing] of steps) {
    await test.step(command, async () => {
      run(command);
      const [stage, ...open] = stageWords.split(', ').map(capitalized);
      const brief = [...new Set([capitalized(standing), stage!])];
      const words = [...brief, ...open];

      await core.go(`policies/${policy}`);
      await expect(statusIn(page.locator('article header'))).toHaveText(brief);

      await core.go('network');
      const marks = [stage!, ...open].filter((word) => !['Published', 'Approved'].includes(word));
      const option = page.getByLabel('Watch a policy').locator(`option[value="policy-${policy}"]`);
      await expect(option).toContainText(marks.length > 0 ? `(${marks.join(', ')})` : /^[^(]+$/);
      if (listing === 'none') return;

      await core.go('policies');
      const row = page.getByRole('row').filter({ has: page.locator(`a[href="#/policies/${policy}"]`) });
      await expect(statusIn(row)).toHaveText(words);
      await core.go(`report/now/${policy}`);
      await expect(statusIn(page.getByRole('article'))).toHaveText(words);
      expect(await downloadFrom(core.button('Export CSV'))).toContain(`"${words.join(', ')}"`);
    });
  }

  await page.locator('.audit-files summary').click();
  expect(await downloadFrom(page.getByRole('link', { name: 'Raw data (CSV)' }))).toMatch(/^\uFEFFpolicy,/);
  await core.go('policies/C/2020-06-01');
  await expect(page.getByRole('article')).toContainText('a version that was adopted later');
  await core.go('policies/A/history');
  await expect(page.locator('[data-decision=withdrawn]')).toContainText(['revoked it', 'retracted the proposal']);
  const revocation = page.locator('[data-decision=withdrawn]').first();
  await revocation.locator('summary').click();
  await expect(revocation.locator('.review')).toContainText('Revoked');
  await core.go('compliance/2020-06-01');
  await expect(page.locator('.matrix')).toContainText('a version that was adopted later');
  await core.go('list/2020-06-01');
  await expect(page.locator('.policy-list')).toContainText('a version that was adopted later');
  const pastList = await downloadFrom(core.button('Export CSV'));
  expect(pastList).toContain(',"Note"\r\n');
  expect(pastList).toMatch(/adopted later, on \d{4}-\d\d-\d\d\."\r\n/);
  await core.go('policies');
  await look(page, 'lifecycle', true);

  // A correction keeps a sign-off, which the row then qualifies.
  run('publish policy_start --policy FEES --start 2020-01-01');
  run('sign-off FEES');
  run('publish policy_update --policy FEES --start 2020-02-01');
  const note = 'Signed off on another version: Core.';
  for (const view of ['compliance', 'list']) {
    await core.go(view);
    await expect(page.getByRole('rowheader').filter({ hasText: 'FEES' })).toContainText(note);
  }
  expect(await downloadFrom(core.button('Export CSV'))).toContain(`"${note}"`);

  // With over 100 policies, a search fills the Network view's list.
  const others = Array.from({ length: 100 }, (_, index) => ({ type: 'policy_start', payload: { policy_id: `P${index}`, start_date: '2020-01-01' } }));
  await core.post('/v1/publish', others);
  run('publish policy_start --policy Z --title Zoning --start 2020-01-01 --draft');
  await core.go('network');
  await page.getByLabel('Search policies').fill('zoning');
  await expect(page.getByRole('option', { name: 'Zoning (Draft)' })).toBeAttached();
  await core.close();
});
