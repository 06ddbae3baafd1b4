// Policies in a network that has not activated feature level 2, and so has no terms, rejections or sign-offs.

import { expect, test } from '@playwright/test';
import { Office, dayFromToday, nodes } from './office';

test('approvers decline proposals and drop changes, and newer features are not offered', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  for (const policy_id of ['FIRST', 'SECOND']) await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, start_date: dayFromToday(0) } });
  await core.post('/v1/policies/FIRST/propose', {});
  await core.approve('SECOND');
  await core.patch('policy-SECOND', { title: 'Changed' });
  await page.goto('/');
  await core.logInAs('Kim', 'approver');

  await core.review('FIRST');
  await page.getByRole('button', { name: 'Decline' }).click();
  await core.choose('Decline');
  await expect(page.getByText('Revoked', { exact: true })).toBeVisible();
  expect((await core.get('/v1/events/policy-FIRST?version=effective')).status).toBe('cancelled');

  await core.review('SECOND');
  const drop = page.getByRole('button', { name: 'Discard change' });
  await expect(drop).toBeVisible();
  await expect(page.getByRole('button', { name: /Reject|Sign off/ })).toHaveCount(0);
  await drop.click();
  await page.getByRole('dialog').getByRole('button', { name: 'Discard change' }).click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('SECOND');

  await core.button('Change').click();
  await expect(page.getByText('activate feature level 2')).toBeVisible();
  await expect(page.getByLabel('Recurring meeting')).toHaveCount(0);
  await page.getByLabel('Text').fill('Still editable.');
  await page.getByLabel('Attach file').setInputFiles({ name: 'form.txt', mimeType: 'text/plain', buffer: Buffer.from('Name:') });
  await core.button('Remove: form.txt').waitFor();
  await page.getByRole('button', { name: 'Save and request approval' }).click();
  await expect(page.getByRole('region', { name: 'Changes', exact: true })).toContainText(/form.txt.*Still editable/s);
  await core.close();
});
