// One short pass through settings, meetings and the policy overview. The slow suite covers each in depth.

import { expect, test } from '@playwright/test';
import { Office, dayFromToday, nodes, signOut } from './office';

test('an administrator adds a user, who invites a colleague at another office and checks a policy', async ({ browser }) => {
  const [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
  const bob = await denver.user('Bob');
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'GYM', title: 'Gym hours', start_date: dayFromToday(0) } });

  const { page, panel } = core;
  await core.logIn();
  await page.getByRole('banner').getByRole('link', { name: 'Settings' }).click();
  await page.getByRole('textbox', { name: 'Username' }).fill('Ann');
  await core.button('Add user').click();
  const password = await page.locator('code.secret').nth(2).innerText();
  await signOut(page, 'Administrator');
  await core.signIn('Ann', password);

  await page.getByRole('link', { name: 'Calendar', exact: true }).click();
  await expect.poll(async () => (await core.get('/v1/people?words=bob')).people).toHaveLength(1);
  await page.getByLabel('Add an event').fill('Kickoff tomorrow 2:30p');
  await core.button('More options').click();
  await panel.getByLabel('Invite attendees').fill('bob');
  await panel.getByRole('button', { name: 'bob Denver' }).click();
  await core.button('Save').click();
  await bob.go('today');
  await bob.page.getByRole('article', { name: 'Kickoff' }).getByRole('button', { name: 'Yes' }).click();
  await core.event('Kickoff').click();
  await expect(panel.getByRole('listitem')).toHaveText([/Ann.*Organizer/, /bob.*Accepted/]);

  await core.go('compliance');
  await expect(page.getByRole('row', { name: /Gym hours/ }).getByRole('cell')).toHaveText(['Received', 'Received']);
  await Promise.all([core.close(), denver.close(), bob.close()]);
});
