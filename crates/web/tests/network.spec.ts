// The sync state on every page, and the Network view. picture.spec.ts uses the demo's controls.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

test('an office sees its links, a failing system, a policy’s progress and its own isolation', async ({ browser }) => {
  const [core, denver, boston] = (await Promise.all(nodes().map((node) => Office.open(browser, node)))) as [Office, Office, Office];
  const { page } = core;
  const card = (name: string) => page.locator('.cards').getByRole('button', { name: new RegExp(`^${name}`) });
  async function expectFacts(name: string, facts: RegExp) {
    await card(name).click();
    await expect(page.getByRole('region', { name, exact: true })).toHaveText(facts);
    await card(name).click();
  }
  const syncState = page.getByRole('banner').locator('.sync .full');
  const scripts: string[] = [];
  page.on('request', (request) => void (request.resourceType() === 'script' && scripts.push(request.url())));
  await core.logIn();
  await expect(syncState).toHaveText('In sync');
  expect(scripts.join()).not.toContain('network.js');

  await page.getByRole('link', { name: 'Network', exact: true }).click();
  await expectFacts('Denver', /Denver Up to date\s*Linked with: All offices$/);
  await expect(page.getByRole('table')).toHaveCount(0);
  await expect(page.getByRole('button', { name: /Publish|Disconnect|Reconnect/ })).toHaveCount(0);

  await core.cut(boston);
  await expectFacts('Boston', /Up to date\s*Reached through other offices\s*Linked with: Unknown$/);
  await denver.cut(boston);
  await core.post('/v1/subscriptions', { name: 'CRM', callback_url: `${process.env.FASTI_CLOSED_ORIGIN}/hook`, kind: 'webhook' });
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'GYM', title: 'Gym hours', start_date: dayFromToday(0) } });
  await page.getByLabel('Watch a policy').selectOption({ label: 'Gym hours' });
  await expectFacts('Denver', /Denver Received\s*Linked with: Core$/);
  await expectFacts('Boston', /Offline\s*Last contact: .*No receipt yet\s*Linked with: Unknown$/);
  await expect(page.getByRole('region', { name: 'Network health' })).toContainText(/Core · CRM Retrying.*refused.*Boston Offline/s);
  await expect(syncState).toHaveText('In sync with 1 of 2 others');
  await look(page, 'network-troubled', true);

  // Boston has an outdated copy, and no page may present it as current.
  await boston.logIn();
  for (const view of ['today', 'calendar', 'policies', 'rooms', 'network', 'offices']) {
    await boston.go(view);
    await expect(boston.page.getByText(/^No contact with other offices since \d+:\d\d/)).toBeVisible();
  }
  await expect(boston.page.getByRole('table').getByText('Up to date')).toHaveCount(0);
  await boston.go('network');
  await expect(boston.page.locator('.cards .wire.unknown')).toHaveCount(1);
  await look(boston.page, 'network-isolated');

  await Promise.all([core.cut(), denver.cut()]);
  await expect(card('Boston')).toContainText('Received', { timeout: 40_000 });
  await expect(boston.page.getByText(/^No contact with other offices/)).toBeHidden();

  // A link that keeps breaking stays a problem while it is up.
  const peerCount = async () => (await core.get('/v1/status')).peers.length;
  for (let round = 0; round < 4; round++) {
    await core.cut(denver);
    await expect.poll(peerCount).toBe(1);
    await core.cut();
    await expect.poll(peerCount, { timeout: 40_000 }).toBe(2);
  }
  await expect(page.getByRole('region', { name: 'Network health' })).toContainText(/Denver Connection keeps breaking.*large packets/s);
  await expect(syncState).toHaveText('Connection keeps breaking');
  await Promise.all([core.close(), denver.close(), boston.close()]);
});

test('the map of 100 offices names each one without overlap, and singles out the troubled ones', async ({ browser }) => {
  const core = await Office.open(browser, nodes()[0]!);
  const { page } = core;
  // A hundred running nodes are too many for a test, so this extends a real status.
  const real = await core.get('/v1/status?topology=true');
  const own = real.members.find((member: { self: boolean }) => member.self);
  const key = (index: number) => (index % 100 === 0 ? real.office : String(index % 100).padStart(64, '0'));
  const isOffline = (index: number) => [18, 19, 64].includes(index % 100);
  const members = Array.from({ length: 100 }, (_, index) =>
    index === 0 ? own : { ...own, self: false, office: key(index), name: `District ${index}`, connected: !isOffline(index), up_to_date: !isOffline(index) },
  );
  const neighbors = (index: number) => [7, 23, 36, 45, 55, 64, 77, 93].map((step) => index + step).filter((other) => !isOffline(other));
  const links = [0, ...neighbors(0)].map((index) => ({ office: key(index), peers: neighbors(index).map(key) }));
  const systems = members.map(({ office }, index) => ({ office, name: 'Scheduling', dead: 0, missing: 0, ...(index === 41 ? { condition: 'late', pending: 3 } : { condition: 'up_to_date', pending: 0 }) }));
  await page.route('**/v1/systems', (route) => route.fulfill({ json: { systems } }));
  await page.route('**/v1/status*', (route) => route.fulfill({ json: { ...real, members, peers: links[0]!.peers, topology: { links, dial_errors: { [key(64)]: 'connection refused' } } } }));
  await core.logIn();
  await core.go('network');

  await expect(page.getByRole('rowheader')).toHaveCount(100);
  await expect(page.locator('.ring .troubled text')).toHaveText([/18$/, /19$/, /41$/, /64$/]);
  await expect(page.locator('.ring .wire.unknown')).toHaveCount(100 - links.length);
  await expect(page.getByRole('region', { name: 'Network health' })).toContainText('Last connection attempt: connection refused');
  const starts = await page.locator('.ring text').evaluateAll((labels) => labels.map((label) => (label as SVGTextElement).getScreenCTM()!).map(({ e, f }) => [e, f] as const));
  expect(starts).toHaveLength(100);
  const gaps = starts.map(([x, y], index) => Math.hypot(x - starts.at(index - 1)![0], y - starts.at(index - 1)![1]));
  expect(Math.min(...gaps), 'pixels between neighboring names').toBeGreaterThan(12);
  await look(page, 'network-100', true);
  await core.close();
});
