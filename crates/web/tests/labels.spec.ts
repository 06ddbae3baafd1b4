// Names, labels and texts read as their authors meant them.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
});
test.afterEach(() => core.close());

const publish = (policy_id: string, fields: object, type = 'policy_start') => core.post('/v1/publish', { type, payload: { policy_id, start_date: '2020-01-01', ...fields } });
const fits = (element: Element) => element.scrollHeight <= element.clientHeight && element.scrollWidth <= element.clientWidth;

test('the sign-in page names its office', async () => {
  await core.page.goto('/#/policies/TRAVEL');
  await expect(core.page.getByText('This is the server of Core.')).toBeVisible();
  await look(core.page, 'sign-in-office');
});

test('products keep their asterisks, the text box grows, and a request names its author', async () => {
  const products = 'Pay 2*3*4, rate*hours*days, (a+b)*c*d or 2**3**4.';
  await publish('MATH', { description: `${products} *Never* un**paid**.` });
  const ana = await core.user('Ana');
  await ana.go('policies/MATH');
  await expect(ana.page.locator('.prose')).toHaveText(`${products} Never unpaid.`);
  await ana.button('Change').click();
  const text = ana.page.getByLabel('Text', { exact: true });
  await text.fill('Keep each receipt.\n\n'.repeat(30));
  expect(await text.evaluate(fits)).toBe(true);
  await ana.asCorrection();
  await ana.button('Save and request approval').click();
  await expect(ana.page.getByText('A change by Ana (Core) awaits approval.').first()).toBeVisible();
  const paul = await core.user('Paul', 'approver');
  await paul.go('today');
  await expect(paul.page.getByRole('article', { name: 'MATH' })).toContainText('Ana (Core)');
  await Promise.all([ana.close(), paul.close()]);
});

test('staff see adopted titles, as of the network’s day', async () => {
  await publish('TITLE', { title: 'Travel' });
  await publish('TITLE', { title: 'Unapproved', 'fasti:review': 'proposal' }, 'policy_update');
  await publish('NEW', { title: 'Unapproved', 'fasti:review': 'proposal' });
  // These zones are 25 hours apart, so they never share a day.
  const { today } = await (await core.api.patch('/v1/policy-settings', { data: { time_zone: 'Pacific/Kiritimati' } })).json();
  const sam = await core.user('Sam', 'staff', { timezoneId: 'Pacific/Pago_Pago' });
  await sam.go('policies');
  await expect(sam.page.getByText(`as of ${new Date(today).toLocaleDateString('en-US', { dateStyle: 'medium', timeZone: 'UTC' })}`)).toBeVisible();
  await sam.go('report');
  const selector = sam.page.getByLabel('Policy', { exact: true });
  await expect(selector).toContainText('Travel (TITLE)');
  await expect(selector).not.toContainText('Unapproved');
  await sam.close();
});

test('forms and the report name the zone of a policy’s days, unless it is the reader’s', async () => {
  const setZone = (time_zone: string) => core.api.patch('/v1/policy-settings', { data: { time_zone } });
  await setZone('UTC');
  await publish('ZONE', { description: 'Pay $50.', start_date: new Date().toISOString().slice(0, 10) });
  const kai = await core.user('Kai', 'editor', { timezoneId: 'Pacific/Honolulu' });
  const note = kai.page.getByText('Policy days begin at midnight');
  await kai.go('report');
  await expect(note).toHaveText('Policy days begin at midnight (UTC)');
  for (const view of ['today', 'policies/ZONE/history', 'policies', 'policies/ZONE/review', 'policies/ZONE/v1', 'policies/ZONE']) {
    await kai.go(view);
    await look(kai.page, `zone-${view}`);
    await expect(note).toBeHidden();
  }
  await kai.button('Change').click();
  await expect(kai.page.locator('.policy-form')).toContainText('Policy days begin at midnight (UTC)');
  await setZone('Pacific/Honolulu');
  await expect(note).toBeHidden();
  await setZone('UTC');
  await kai.close();
});

test('an approval and the offline banner promise only what will happen', async () => {
  await publish('PROMISE', { 'fasti:review': 'proposal' });
  const eva = await core.user('Eva', 'approver');
  await eva.go('policies/PROMISE/review');
  await eva.approveShown();
  await expect(eva.page.getByText('Each office receives it as soon as it is reachable.')).toBeVisible();
  await eva.page.context().setOffline(true);
  await expect(eva.page.getByText('You’re offline.')).toContainText('Other changes, including policies, need a connection.');
  await eva.close();
});

test('headings keep their levels when a version is copied into the form', async () => {
  const description = '# Travel\n\nBook early.\n\n## Meals\n\nPay $50.\n\n###### Tips\n\nRound up.';
  await publish('COPY', { description });
  await core.logIn();
  await core.go('policies/COPY/v1');
  await expect(core.page.getByRole('heading', { name: 'Meals' })).toBeVisible();
  await core.page.locator('.prose').selectText();
  await core.page.keyboard.press('ControlOrMeta+c');
  await core.go('policies');
  await core.button('New policy').click();
  const text = core.page.getByLabel('Text', { exact: true });
  await text.press('ControlOrMeta+v');
  await expect(text).toHaveValue(`${description}\n\n`);
});

test('a withdrawn policy shows its approved text', async () => {
  await publish('ENDED', { description: 'Pay $50.' });
  await core.approve('ENDED');
  await publish('ENDED', { description: 'Pay $900.' }, 'policy_update');
  await core.post('/v1/policies/ENDED/revoke', {});
  await core.logIn();
  for (const view of ['policies/ENDED', 'report/now/ENDED']) {
    await core.go(view);
    await expect(core.page.locator('.prose')).toHaveText('Pay $50.');
  }
});

test('“all day” is no title, the only calendar is not named, and a booking’s title is readable', async () => {
  await core.logIn();
  await core.calendar('List', '2080-01-06');
  await core.add('Safety training 2080-01-06 all day');
  await expect(core.event('Safety')).toHaveText('All day Safety training');
  await core.post('/v1/resources', { name: 'Hall' });
  for (const [title, hour] of [['Coaches’ meeting', '08:00'], ['Grant interviews', '09:00']] as const) await core.post('/v1/bookings', { resource: 'Hall', event: event(title, 1, hour) });
  await core.go(`rooms/${dayFromToday(1)}`);
  for (const width of [320, 800, 1280]) {
    await core.page.setViewportSize({ width, height: 760 });
    expect(await core.page.getByRole('button', { name: 'Coaches’ meeting' }).evaluate(fits), `${width} pixels`).toBe(true);
  }
  await look(core.page, 'room-labels', true);
  // In Hawaii, both bookings end before the working day.
  const lani = await core.user('Lani', 'editor', { timezoneId: 'Pacific/Honolulu' });
  await lani.go(`rooms/${dayFromToday(1)}`);
  expect(await lani.page.getByRole('button', { name: 'Coaches’ meeting' }).evaluate(fits)).toBe(true);
  await lani.close();
});

test('the news is called incomplete by the count of changes, and not by their numbers', async () => {
  const una = await core.user('Una');
  // As after a restore, every later change has a much higher number.
  const { last: restored } = await core.get('/v1/changes');
  const jump = (number: number) => (number > restored ? number + 2 ** 40 : number);
  await una.page.route('**/v1/changes?*', async (route) => {
    const list = await core.get(route.request().url());
    await route.fulfill({ json: { ...list, last: jump(list.last), changes: list.changes.map((change: { number: number }) => ({ ...change, number: jump(change.number) })) } });
  });
  await una.go('today');
  await una.page.waitForFunction(() => localStorage.getItem('fasti-seen'));
  await publish('NEWS', { title: 'First' });
  const news = una.page.getByRole('region', { name: 'Since your last visit' });
  await expect(news).toContainText('First');
  await expect(news).not.toContainText('Only part');
  await core.post('/v1/publish', Array.from({ length: 200 }, (_, index) => ({ type: 'policy_update', payload: { policy_id: 'NEWS', title: `Edit ${index}` } })));
  await expect(news).toContainText(/Edit 199.*Only part/s);
  await una.page.unrouteAll({ behavior: 'wait' });
  await una.close();
});
