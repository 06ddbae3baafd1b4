// Events change only on Save, and many tabs share one connection.

import { expect, test, type Route } from '@playwright/test';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  await core.logIn();
});
test.afterEach(() => core.close());

const participants = { eve: { '@type': 'Participant', sendTo: { imip: 'mailto:eve@example.org' }, roles: { attendee: true } } };
const stored = (uid: string) => core.get(`/v1/events/${uid}`);
const editsOf = async (uid: string) => (await core.get(`/v1/events/${uid}/history`)).edits;

test('rescheduling a meeting is one edit, and nothing is sent without Save or a confirmation', async () => {
  const { page, panel } = core;
  await core.post('/v1/events', event('Hearing', 1, '10:00', { uid: 'hearing', participants }));
  await core.calendar('Day', dayFromToday(1));
  const drag = async () => {
    const { x, y } = (await core.event('Hearing').boundingBox())!;
    await page.mouse.move(x + 30, y + 10);
    await page.mouse.down();
    await page.mouse.move(x + 30, y + 74, { steps: 4 });
    await page.mouse.up();
  };
  await drag();
  await expect(page.getByRole('dialog')).toContainText('11:00');
  await look(page, 'confirm-move', true);
  await core.choose('Cancel');
  await expect(core.event('Hearing')).toContainText('10:00');

  await core.edit(core.event('Hearing'));
  await panel.getByLabel('Title').fill('Canceled');
  await core.button('Cancel').click();
  await core.edit();
  await panel.getByLabel('Description').fill('Discarded');
  await page.keyboard.press('Escape');
  await core.choose('Discard');
  await expect(panel).toBeHidden();

  await core.edit(core.event('Hearing'));
  for (const [label, value] of Object.entries({ 'Start date': dayFromToday(2), 'Start time': '11:00', 'End time': '13:00', Location: 'Annex' })) await panel.getByLabel(label).fill(value);
  await core.go('today');
  await page.reload();
  await page.getByText('Not saved yet:').getByRole('link').click();
  await expect(panel.getByLabel('Location')).toHaveValue('Annex');
  await look(page, 'editor', true);
  expect(await editsOf('hearing')).toHaveLength(1);
  await core.save();
  await core.dismiss('was moved');
  expect(await editsOf('hearing')).toHaveLength(2);
  expect(await stored('hearing')).toMatchObject({ title: 'Hearing', start: at(2, '11:00'), duration: 'PT2H', locations: { 1: { name: 'Annex' } } });
  expect(await stored('hearing')).not.toHaveProperty('description');

  await core.calendar('Day', dayFromToday(2));
  await drag();
  await core.choose('Move meeting');
  await expect.poll(() => stored('hearing')).toMatchObject({ start: at(2, '12:00') });
});

test('an edit is drawn in place before the node responds', async () => {
  await core.post('/v1/events', ['a', 'b'].map((name) => event(`Parallel ${name}`, 20, '10:00', { uid: `parallel-${name}` })));
  await core.calendar('Day', dayFromToday(20));
  await expect(core.event('Parallel')).toContainText(['Parallel a', 'Parallel b']);
  await core.edit(core.event('Parallel a'));
  let respond = () => {};
  const released = new Promise<void>((resolve) => (respond = resolve));
  await core.page.route('**/v1/events/parallel-a/edit', (route) => released.then(() => route.continue()));
  await core.enter('Title', 'Parallel c');
  await expect(core.panel.getByRole('heading', { name: 'Parallel c' })).toBeVisible();
  await expect(core.event('Parallel')).toContainText(['Parallel c', 'Parallel b']);
  respond();
  await core.dismiss('was updated');
});

test('a save that waited for the connection does not take later typing along', async () => {
  await core.post('/v1/events', event('Audit', 3, '10:00', { uid: 'audit' }));
  await core.calendar('Day', dayFromToday(3));
  await core.edit(core.event('Audit'));
  await core.page.route('**/v1/events/audit/edit', (route) => route.abort());
  await core.enter('Title', 'Annual audit');
  await expect(core.panel.getByRole('alert')).toContainText('Not saved yet');
  await core.edit();
  await core.panel.getByLabel('Description').fill('Half a thou');
  await core.page.unroute('**/v1/events/audit/edit');
  await core.dismiss('“Annual audit” was updated.');
  expect(await stored('audit')).not.toHaveProperty('description');
  await expect(core.panel.getByLabel('Description')).toHaveValue('Half a thou');
});

test('overnight events, HTML descriptions and pasted guest lists', async () => {
  const description = '<p style="color: red">Q&amp;A</p><ul><li><a href="https://example.org/plan">Plan</a></li></ul><script>alert(1)</script>';
  await core.post('/v1/events', event('Count', 40, '23:00', { duration: 'PT2H', description }));
  await core.calendar('List', dayFromToday(40));
  await expect(core.event('Count').locator('time')).toHaveText([/^11:00.PM – 1:00.AM$/, /^Until 1:00.AM$/]);
  await core.event('Count').first().click();
  await expect(core.panel.getByText('Q&A')).toHaveText('Q&A • Plan (https://example.org/plan)');
  await core.edit();
  await core.panel.getByLabel('Invite attendees').evaluate((input) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData('text', 'Lee, Ann <ann@example.org>; "Roe; Bo" <bo@example.org>, cy@example.org\r\ndi@example.org\tCY@example.org\n');
    input.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true }));
  });
  await core.save();
  await expect(core.panel.locator('.attendees li')).toHaveText([/^cy@/, /^di@/, /^Lee, Ann ann@/, /^Roe; Bo bo@/]);
  expect((await core.get('/v1/search?words=count&version=working')).events[0].event.description).toBe(description);
});

test('twenty tabs load, save and stay current, also after the first one closes', async () => {
  test.slow();
  await core.post('/v1/events', event('Shared', 5, '10:00', { uid: 'shared' }));
  const tabs = [];
  while (tabs.length < 20) {
    const tab = await core.page.context().newPage();
    tab.on('pageerror', (error) => core.complaints.push(String(error)));
    await tab.goto(`/#/calendar/day/${dayFromToday(5)}/shared`);
    await tab.getByRole('heading', { name: 'Shared' }).waitFor();
    tabs.push(tab);
  }
  await core.calendar('Day', dayFromToday(5));
  await core.edit(core.event('Shared'));
  await core.enter('Title', 'Renamed');
  for (const tab of tabs) await tab.getByRole('heading', { name: 'Renamed' }).waitFor();
  await core.page.close();
  await core.patch('shared', { title: 'Handed over' });
  for (const tab of tabs) await tab.getByRole('heading', { name: 'Handed over' }).waitFor();
});

test('a tab takes the stream over from a frozen one', async () => {
  await core.post('/v1/events', event('Frozen', 6, '10:00', { uid: 'frozen' }));
  const debugging = await core.page.context().newCDPSession(core.page);
  await debugging.send('Debugger.enable');
  await debugging.send('Debugger.pause');
  const tab = await core.page.context().newPage();
  await Promise.all([tab.waitForResponse(/v1\/stream/), tab.goto(`/#/calendar/day/${dayFromToday(6)}/frozen`)]);
  await debugging.detach();
  await core.calendar('Day', dayFromToday(6));
  await core.patch('frozen', { title: 'Thawed' });
  await tab.getByRole('heading', { name: 'Thawed' }).waitFor();
  await core.event('Thawed').waitFor();
});

test('an event is saved again after a visit to another view', async () => {
  await core.post('/v1/events', event('Visit', 7, '10:00', { uid: 'visit' }));
  for (const title of ['Visit 1', 'Visit 2']) {
    await core.calendar('Day', dayFromToday(7));
    await core.edit(core.event('Visit'));
    await core.enter('Title', title);
    await expect.poll(() => stored('visit')).toMatchObject({ title });
    await core.go('today');
  }
});

test('following a moved event never undoes a navigation', async () => {
  const { page } = core;
  const day = dayFromToday(9);
  await core.post('/v1/events', event('Moved', 9, '10:00', { uid: 'moved' }));
  // A browser changes the address at once and fires `hashchange` later. This widens the gap, as a busy tab does.
  await page.addInitScript(() =>
    addEventListener('hashchange', (event) => {
      if (!event.isTrusted || !location.hash.includes('/week/')) return;
      event.stopImmediatePropagation();
      setTimeout(() => dispatchEvent(new HashChangeEvent('hashchange')), 2000);
    }),
  );
  await page.reload();
  const lookup = new Promise<Route>((hold) => void page.route('**/v1/events/moved?*', hold, { times: 1 }));
  await core.go(`calendar/day/${dayFromToday(8)}/moved`);
  const held = await lookup;
  await Promise.all([core.go(`calendar/week/${day}`), page.waitForURL(/\/week\//).then(() => held.continue())]);

  await expect(page).toHaveURL(new RegExp(`/week/${day}$`));
  await expect(core.button('Week')).toHaveAttribute('aria-pressed', 'true');
  await expect(core.panel).toBeHidden();
});
