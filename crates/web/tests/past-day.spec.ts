// Who had a policy on a past day. The nodes start two days in the past, and FASTI_CLOCK names the file with their offset.

import { writeFileSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { Office, dayFromToday, event, nodes } from './office';

test.setTimeout(300_000);

test('the table and the report about a past day do not change afterward', async ({ browser }) => {
  const offices = [];
  for (const node of nodes()) offices.push(await Office.open(browser, node));
  const [core, denver, boston] = offices as [Office, Office, Office];
  const { page } = core;
  const cells = page.getByRole('row', { name: /Curfew/ }).getByRole('cell');
  await Promise.all([core.cut(boston), denver.cut(boston)]);
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'CURFEW', title: 'Curfew', start_date: dayFromToday(-2) } });
  await core.approve('CURFEW');
  await core.logIn();
  await core.go('compliance');
  await expect(page.getByRole('columnheader')).toHaveText(['Policy', 'Boston', 'Core', 'Denver']);
  await expect(cells).toHaveText(['Not yet received', 'Received', 'Received'], { timeout: 40_000 });

  writeFileSync(process.env.FASTI_CLOCK!, '+0');
  for (const office of offices) await expect.poll(async () => (await office.get('/v1/report')).made).toBeGreaterThan(Date.now() - 60_000);
  await Promise.all([core.cut(), denver.cut()]);
  for (const office of offices) await office.post('/v1/events', event('Lunch', 0, '12:00'));
  await expect(cells).toHaveText(['Received', 'Received', 'Received'], { timeout: 60_000 });

  await page.getByLabel('In effect on').fill(dayFromToday(-1));
  await page.getByLabel('As known then').check();
  await expect(cells).toHaveText(['Not yet received', 'Received', 'Received']);
  await core.go(`report/${dayFromToday(-1)}`);
  const facts = page.getByRole('article', { name: 'Curfew' }).locator('.facts div');
  await expect(facts.filter({ hasText: 'Received by' }).getByRole('definition')).toHaveText(/^(Core, Denver|Denver, Core)$/);
  await expect(facts.last().getByRole('definition')).toHaveText('Boston');
  await Promise.all(offices.map((office) => office.close()));
});
