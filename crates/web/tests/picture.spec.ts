// What `fasti demo --keep` shows. These are the pictures of the documentation: tests/page/pictures makes them anew.

import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { Office, dayFromToday } from './office';

const env = { ...process.env, TZ: 'America/Denver' };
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
  const folder = process.env.FASTI_README_PICTURES ?? process.env.FASTI_PAGE_PICTURES;
  const core = await Office.open(browser, nodeIn('core-platform'), { viewport: { width: 1280, height: 730 } });
  await core.page.goto(pages[0]!.url);
  await expect(core.page.getByRole('rowheader')).toContainText([/Background Checks/, /Park Hours.*Change pending/s]);
  await expect(core.page.getByRole('cell', { name: /Overdue/ })).toHaveCount(1);
  await expect(core.page.getByRole('columnheader')).toHaveCount(6);
  await core.go('today');
  for (const name of ['Budget review', 'Park Hours']) await core.page.getByRole('article', { name }).waitFor();
  await core.page.getByText('Hearing on park hours').waitFor();
  if (folder) await core.page.screenshot({ path: `${folder}/today.png`, clip: { x: 0, y: 0, width: 1280, height: 560 } });
  await core.go('policies');
  // Every office signed off on this one, and all but the core platform have a working integration.
  await expect(core.page.getByRole('row', { name: /Snow Closure/ }).getByRole('cell', { name: 'Signed off Confirmed by integrations' })).toHaveCount(4);
  await expect(core.page.getByRole('rowheader')).toHaveCount(8);
  if (folder) await core.page.screenshot({ path: `${folder}/policies.png` });
  await core.go('policies/PARK');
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
