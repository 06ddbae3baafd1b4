// A node that was built without the add-ons.

import { expect, test } from '@playwright/test';
import { Office, nodes } from './office';

test('the settings offer no mail, imports, calendar apps or calendar sync', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  await core.logIn();
  await page.getByRole('link', { name: 'Settings' }).first().click();

  const tabs = page.getByRole('navigation', { name: 'Settings' });
  await tabs.getByRole('link', { name: 'Integrations' }).click();
  await expect(tabs.getByRole('link', { name: /^(Email|Import)$/ })).toHaveCount(0);

  await page.getByRole('button', { name: 'Add integration' }).click();
  await expect(page.getByRole('group', { name: 'Add integration' }).getByRole('button')).toHaveText([/^Webhook/]);

  await tabs.getByRole('link', { name: 'Phone and apps' }).click();
  await expect(page.getByRole('heading', { name: 'Outlook and Google Calendar' })).toBeVisible();
  await expect(page.getByText('See and edit your calendar')).toHaveCount(0);
  await expect(page.getByRole('heading', { level: 2 })).toHaveCount(1);
  await core.close();
});
