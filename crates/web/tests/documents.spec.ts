// A policy's documents: uploaded at one office, approved and downloaded at another.

import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test, type Locator } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

test.setTimeout(400_000);

async function attach(office: Office, name: string, buffer: Buffer) {
  const [chooser] = await Promise.all([office.page.waitForEvent('filechooser'), office.page.locator('button', { hasText: 'Attach file' }).click()]);
  // Playwright is slow to pass a large buffer to the page.
  const path = test.info().outputPath(name);
  writeFileSync(path, buffer);
  await chooser.setFiles(path);
}

async function expectDownload(button: Locator, name: string, bytes: Buffer) {
  const [download] = await Promise.all([button.page().waitForEvent('download'), button.click()]);
  expect(download.suggestedFilename()).toBe(name);
  expect(readFileSync(await download.path()).equals(bytes), `${name} has the uploaded bytes`).toBe(true);
}

test('a document is uploaded, approved, replaced and downloaded at another office', async ({ browser }) => {
  const [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
  const [kim, dan] = [await core.user('Kim', 'approver'), await denver.user('Dan')];
  const { page } = dan;
  const [first, second] = [randomBytes(3_000_000), randomBytes(3_000_000)];
  await dan.go('policies');
  await dan.button('New policy').click();
  await page.getByLabel('Number').fill('POOL');
  await page.getByLabel('Title').fill('Pool rules');
  await page.getByLabel('Effective date').fill(dayFromToday(0));
  await attach(dan, 'scan.pdf', Buffer.alloc(25 * 2 ** 20 + 1));
  await expect(page.getByRole('alert')).toContainText(/scan.pdf is too large.*25.MiB/);
  await attach(dan, 'rules.pdf', first);
  await expect(dan.button('Remove: rules.pdf')).toBeVisible();
  await attach(dan, 'more.txt', Buffer.alloc(0));
  await expect(page.getByRole('alert')).toContainText('more.txt is empty');
  await look(page, 'policy-upload', true);
  await dan.button('Publish').click();
  await dan.choose('Publish now');
  await dan.more('Request approval');

  const arrived = (count: number) => expect.poll(async () => (await core.get('/v1/status')).documents.stored, { timeout: 60_000 }).toBe(count);
  await arrived(1);
  await kim.page.getByRole('link', { name: /^Today/ }).click();
  await kim.page.getByRole('article', { name: 'Pool rules' }).getByRole('link', { name: 'Review' }).click();
  await expectDownload(kim.button('rules.pdf (3 MB)'), 'rules.pdf', first);
  await kim.approveShown();
  await expect(page.getByText(/✓ Kim \(Core\) approved it/)).toBeVisible();

  await dan.button('Change').click();
  await dan.button('Remove: rules.pdf').click();
  await attach(dan, 'rules.pdf', second);
  await expect(dan.button('Remove: rules.pdf')).toBeVisible();
  await dan.asCorrection();
  await dan.button('Save and request approval').click();
  const changes = kim.page.getByRole('region', { name: 'Changes', exact: true });
  await expect(changes.locator('ins')).toHaveText('rules.pdf (3 MB), with new content');
  await arrived(2);
  await expectDownload(changes.locator('del').getByRole('button'), 'rules.pdf', first);
  await expectDownload(changes.locator('ins').getByRole('button'), 'rules.pdf', second);
  await look(kim.page, 'policy-document', true);
  await kim.button('I’ve reviewed the update').click();
  await kim.approveShown();
  await expect(changes).toBeHidden();
  await kim.page.getByRole('link', { name: 'Open policy' }).click();
  await expectDownload(kim.button('rules.pdf (3 MB)'), 'rules.pdf', second);

  await kim.page.getByRole('link', { name: 'History' }).click();
  await kim.page.getByRole('link', { name: 'Version 1' }).click();
  await expect(kim.page.locator('article .note')).toContainText('Version 1');
  await expectDownload(kim.button('rules.pdf (3 MB)'), 'rules.pdf', first);

  // Release 0.2 attached documents inline.
  const inline = randomBytes(100_000);
  await core.patch('policy-POOL', { links: { old: { title: 'old.pdf', href: `data:application/pdf;base64,${inline.toString('base64')}` } } });
  await kim.review('POOL');
  await expectDownload(changes.locator('ins').getByRole('button'), 'old.pdf', inline);

  await kim.page.goto('about:blank');
  // The page cancels its first request if the network's day is not the reader's, so wait for one that finishes.
  const finished = kim.page.waitForEvent('requestfinished', (request) => request.url().includes('/v1/policy-spans'));
  await kim.page.goto('/#/today');
  const list = await (await finished).response();
  expect((await list!.body()).length, 'opening the UI downloads no documents').toBeLessThan(20_000);
  await Promise.all([core, denver, kim, dan].map((office) => office.close()));
});

test('an HTML document is saved as a file, and never shown as a page', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  const html = Buffer.from('<h1>Form</h1>');
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'FORM', start_date: dayFromToday(0) } });
  await core.logIn();
  await core.go('policies/FORM');
  await core.button('Change').click();
  await attach(core, 'form.html', html);
  await expect(core.button('Remove: form.html')).toBeVisible();
  await core.asCorrection();
  await core.button('Save and request approval').click();
  const [download] = await Promise.all([page.waitForEvent('download'), core.button('form.html (1 kB)').first().click()]);
  expect(readFileSync(await download.path())).toEqual(html);
  expect(await core.get('/v1/events/policy-FORM?version=effective'), 'the document awaits approval').not.toHaveProperty(['fasti:policy', 'documents']);

  // Its address also downloads when it is opened in a tab.
  const again = page.waitForEvent('download');
  await page.evaluate((url) => void (location.href = url), download.url());
  await again;
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('FORM');
  await core.close();
});
