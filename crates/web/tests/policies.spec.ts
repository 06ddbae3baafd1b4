// Policies at three offices: effective versions in calendars, terms, rejections, sign-offs and the report.

import { expect, test, type Locator } from '@playwright/test';
import { lineTo } from './line';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

/** March 3, 2031 is a Monday. */
const [FIRST, MONDAY, LAST] = ['2031-03-01', '2031-03-03', '2031-03-20'];
const MEETING = { time: '09:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO' };

let core: Office;
let denver: Office;
let line: Awaited<ReturnType<typeof lineTo>>;

test.beforeEach(async ({ browser }) => {
  line = await lineTo(nodes()[0]!);
  core = await Office.open(browser, nodes()[0]!, { baseURL: line.http });
  denver = await Office.open(browser, nodes()[1]!);
  await Promise.all([core.logIn(), denver.logIn()]);
});

test.afterEach(async () => {
  await core.close();
  await denver.close();
});

const publish = (policy_id: string, fields = {}, office = core) =>
  office.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: FIRST, end_date: LAST, ...fields } });
const policyAt = (office: Office, id: string) => expect.poll(async () => (await office.api.get(`/v1/policies/${id}`)).json());
const workingCopy = (uid: string) => expect.poll(() => core.get(`/v1/events/${uid}`));
const button = (office: Office, name: string) => office.page.getByRole('button', { name, exact: true });
const changesAt = (office: Office) => office.page.locator('div.changes');
/** Events, flags and links in the calendar. */
const shownAt = (office: Office, title: RegExp) => office.shown.locator('a, [data-entry]').filter({ hasText: title });
const detail = (office: Office, name: string) => office.page.locator('.parts div', { has: office.page.getByText(name, { exact: true }) }).locator('dd');

/** An hour is 64 pixels high. */
async function dragDown(block: Locator, hours: number) {
  await block.scrollIntoViewIfNeeded();
  const { x, y, width } = (await block.boundingBox())!;
  const { mouse } = block.page();
  await mouse.move(x + width / 2, y + 10);
  await mouse.down();
  await mouse.move(x + width / 2, y + 10 + 64 * hours, { steps: 8 });
  await mouse.up();
}

test('the form sets a meeting, deadlines, audience and due date, and calendars follow approvals', async () => {
  const { page } = denver;
  await denver.post('/v1/resources', { name: 'Gym', capacity: 1 });
  await denver.go('policies');
  await button(denver, 'New policy').click();
  await page.getByLabel('Number').fill('CAMPS');
  await page.getByLabel('Title').fill('Camps');
  await page.getByLabel('Effective date').fill(FIRST);
  await page.getByLabel('End date').fill(LAST);
  await page.getByLabel('Recurring meeting').check();
  await button(denver, 'Mon').click();
  await button(denver, 'Sat').click();
  await page.getByLabel('Room').selectOption({ label: 'Gym' });
  await expect(page.getByRole('dialog').getByRole('status')).toHaveText('Mondays, 9 to 10 AM Mountain Time');
  for (const number of [1, 2]) {
    await button(denver, 'Add deadline').click();
    await page.keyboard.type('Forms due');
    await page.getByLabel(`Date of deadline ${number}`).fill('2031-03-05');
  }
  await page.getByLabel('Sign-off due').fill('2031-03-15');
  await page.getByLabel('Selected offices').check();
  await button(denver, 'Publish').click();
  await expect(page.getByLabel('Boston', { exact: true })).toHaveJSProperty('validationMessage', 'Select at least one office.');
  await expect(page.getByLabel('Name of deadline 2')).toHaveJSProperty('validationMessage', 'Another deadline has this name.');
  await button(denver, 'Remove deadline 2').click();
  await page.getByLabel('Denver', { exact: true }).check();
  await button(denver, 'Publish').click();
  await denver.choose('Publish now');
  await denver.more('Request approval');
  await policyAt(core, 'CAMPS').toMatchObject({
    state: 'proposed',
    content: { 'fasti:policy': { offices: [{ name: 'Denver' }], meetings: [{ ...MEETING, room: { name: 'Gym' } }], deadlines: { 'Forms due': '2031-03-05' }, implementBy: '2031-03-15' } },
  });
  await denver.calendar('Week', MONDAY);
  const meeting = denver.shown.locator('.block', { hasText: 'Camps' });
  await expect(meeting).toHaveAccessibleName(/^\[Proposed\] Camps, 9:00 – 10:00.AM.*, Mon, Mar 3/);

  const kim = await core.user('Kim', 'approver');
  await kim.review('CAMPS');
  await expect(kim.page.locator('.parts dt')).toHaveText(['Applies to', 'Recurring meeting', 'Room', 'Deadline: Forms due', 'Sign-off due']);
  await expect(kim.page.locator('.parts dd')).toHaveText(['Denver', 'Mondays, 9 to 10 AM Mountain Time', 'Gym', 'Mar 5, 2031', 'Mar 15, 2031']);
  await kim.approveShown();
  await expect(meeting).toHaveAccessibleName(/^Camps, 9:00.*, Mon, Mar 3/);
  await core.calendar('Week', MONDAY);
  await expect(shownAt(core, /Camps/)).toHaveCount(0);

  // Meetings and deadlines lead to their policy.
  await meeting.click();
  await page.getByRole('link', { name: 'Open policy' }).click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Camps');
  await page.goBack();
  await shownAt(denver, /Forms due: Camps/).click();
  await expect(page).toHaveURL(/policies\/CAMPS$/);

  await button(denver, 'Change').click();
  await page.getByLabel('Start time').fill('11:30');
  await page.getByLabel('Length (minutes)').fill('90');
  await page.getByLabel('All offices').check();
  await button(denver, 'Remove deadline 1').click();
  await expect(page.getByLabel('As a correction'), 'the policy has not begun').toBeChecked();
  await button(denver, 'Save and request approval').click();
  await expect(changesAt(kim).locator('del')).toHaveText(['Denver', 'Mondays, 9 to 10 AM Mountain Time', 'Mar 5, 2031', 'Not applicable', 'Not applicable', 'Not required · Due Mar 15, 2031']);
  await expect(changesAt(kim).locator('ins')).toHaveText(['All offices', 'Mondays, 11:30 AM to 1 PM Mountain Time', 'none', 'In force', 'Ended', 'Open · Due Mar 15, 2031']);
  await denver.calendar('Week', MONDAY);
  await expect(meeting).toHaveAccessibleName(/9:00 – 10:00.AM/);
  await button(kim, 'I’ve reviewed the update').click();
  await kim.approveShown();
  for (const office of [core, denver]) {
    await expect(shownAt(office, /Forms due/)).toHaveCount(0);
    await expect(office.event('Camps')).toHaveAccessibleName(/11:30.AM – 1:00.PM/);
  }
  await kim.close();
});

test('a draft is previewed as Markdown without HTML, submitted and approved', async () => {
  const { page } = denver;
  await denver.go('start');
  await page.getByRole('link', { name: 'New policy' }).click();
  await page.getByLabel('Number').fill('FIRST');
  await page.getByLabel('Title').fill('First');
  await page.getByLabel('Effective date').fill('2040-01-03');
  await page.getByLabel('Recurring meeting').check();
  await page.getByLabel('Effective date').fill('2040-01-02');
  const verbatim = ['<b>raw</b> & <!-- a comment -->', '[run](javascript:void(0))', '![image](/assets/icon.svg)', '[note]: /hidden'];
  await page.getByLabel('Text').fill(['# Scope', '2. **Staff** only\n5. Guests', ...verbatim].join('\n\n'));
  await button(denver, 'Preview').click();
  await expect(page.getByRole('heading', { name: 'Scope' })).toBeVisible();
  await button(denver, 'Save draft').click();
  const text = page.locator('article .prose');
  await expect(text.locator('h2, li, p')).toHaveText(['Scope', 'Staff only', 'Guests', ...verbatim]);
  await expect(text.locator('li').last()).toHaveAttribute('value', '5');
  await expect(text.locator('a, b, img')).toHaveCount(0);
  await expect(detail(denver, 'Recurring meeting')).toContainText('Tuesdays');
  await button(denver, 'Request approval').click();
  await policyAt(core, 'FIRST').toMatchObject({ state: 'proposed', terms: { standing: 'draft' } });
  await core.approve('FIRST');
  await expect(page.getByRole('link', { name: 'Version 1' })).toBeVisible();
});

test('a policy shows one text, even if its payload has an older one', { tag: '@slow' }, async () => {
  const terms = { id: 'MEALS', type: 'policy_start', start: '2032-03-01', payload: { description: 'Meals up to $25' } };
  const schedule = { start: '2032-03-01T00:00:00', duration: 'P1D', showWithoutTime: true };
  await core.post('/v1/events', { uid: 'policy-MEALS', title: 'Meals', description: 'Meals up to $50', ...schedule, 'fasti:calendar': 'policies', 'fasti:policy': terms });
  await core.approve('MEALS');
  await core.go('policies/MEALS');
  await expect(core.page.getByRole('article')).toContainText('$50');
  await expect(core.page.getByRole('article')).not.toContainText('$25');
  await button(core, 'Change').click();
  await core.page.getByLabel('Text', { exact: true }).fill('Meals up to $75');
  await core.page.locator('.policy-form .primary').click();
  await expect(changesAt(core).locator('del, ins')).toHaveText(['50', '75']);
  await workingCopy('policy-MEALS').toMatchObject({ 'fasti:policy': { payload: { description: 'Meals up to $75' } } });
  await core.approve('MEALS');
});

test('rules are described in words, and the form keeps one that it cannot edit', { tag: '@slow' }, async ({ browser }) => {
  await publish('RULES');
  await core.go('policies/RULES');
  for (const [fields, words] of [
    [{ rule: 'FREQ=WEEKLY' }, 'Saturdays, 9 to 10 AM Mountain Time'],
    [{ rule: 'FREQ=WEEKLY;INTERVAL=2;BYDAY=TU,TH', timeZone: 'America/New_York' }, 'Every 2 weeks on Tuesdays and Thursdays, 9 to 10 AM Eastern Time'],
    [{ rule: 'FREQ=MONTHLY;BYDAY=-1FR', duration: 'PT45M' }, 'Monthly on the last Friday, 9 to 9:45 AM Mountain Time'],
    [{ rule: 'FREQ=MONTHLY;BYDAY=MO;BYSETPOS=1' }, 'Monthly on the first Monday, 9 to 10 AM Mountain Time'],
    [{ rule: 'FREQ=DAILY;UNTIL=20310310T235959Z', time: '23:00', duration: 'PT2H' }, 'Daily, 11 PM to 1 AM Mountain Time, until Mar 10, 2031'],
    [{ rule: 'FREQ=MONTHLY;BYMONTHDAY=15;COUNT=3' }, 'Monthly on day 15, 9 to 10 AM Mountain Time, 3 times'],
  ] as const) {
    await publish('RULES', { 'fasti:meeting': { ...MEETING, except: ['2031-04-15'], ...fields } });
    await expect(detail(core, 'Recurring meeting')).toHaveText(words);
  }
  const save = async () => {
    await button(core, 'Save and request approval').click();
    await changesAt(core).waitFor();
    await core.go('policies/RULES');
  };
  await button(core, 'Change').click();
  await core.page.getByLabel('Start time').fill('10:00');
  await save();
  await workingCopy('policy-RULES').toMatchObject({ 'fasti:policy': { meetings: [{ time: '10:00', rule: 'FREQ=MONTHLY;BYMONTHDAY=15;COUNT=3', except: ['2031-04-15'] }] } });
  await button(core, 'Change').click();
  await core.page.getByLabel('Repeat', { exact: true }).selectOption('Monthly');
  await core.page.getByLabel('Week of the month').selectOption('second');
  await core.page.getByLabel('Day of the week').selectOption('Tuesday');
  await save();
  await workingCopy('policy-RULES').toMatchObject({ 'fasti:policy': { meetings: [{ rule: 'FREQ=MONTHLY;BYDAY=2TU' }] } });

  for (const [locale, words] of [
    ['de-DE', 'Monatlich am zweiten Dienstag, 10:00 bis 11:00'],
    ['es-ES', 'Cada mes el segundo martes, de 10:00 a 11:00'],
    ['fr-FR', 'Chaque mois le deuxième mardi, de 10:00 à 11:00'],
  ]) {
    const reader = await Office.open(browser, core.node, { locale: locale! });
    await reader.page.goto((await core.post('/v1/session/link', {})).path as string);
    await reader.page.locator('.top nav').waitFor();
    await reader.go('policies/RULES/proposed');
    await expect(reader.page.locator('.parts')).toContainText(words!);
    await reader.close();
  }
  await button(core, 'Change').click();
  await core.page.getByLabel('Recurring meeting').uncheck();
  await save();
  await workingCopy('policy-RULES').not.toHaveProperty(['fasti:policy', 'meetings']);
});

test('Today, rooms and search show approved meetings while a change is pending', { tag: '@slow' }, async () => {
  await core.post('/v1/resources', { name: 'Hall', capacity: 1 });
  const fields = { start_date: dayFromToday(1), end_date: dayFromToday(1) };
  // Tomorrow can be a Monday, when a later test's meeting is at nine.
  await publish('ROLL', { ...fields, title: 'Attendance', 'fasti:meeting': { ...MEETING, time: '07:00', rule: 'FREQ=DAILY', title: 'Roll call', room: 'Hall' } });
  await core.approve('ROLL');
  await publish('ROLL', { ...fields, title: 'Attendance renamed', 'fasti:meeting': null });
  await core.go('today');
  await expect(core.page.getByRole('link', { name: 'Attendance starts' })).toBeVisible();
  await core.page.getByRole('button', { name: /7:00.*Roll call/ }).click();
  await expect(core.page).toHaveURL(/policies\/ROLL$/);
  await core.go(`rooms/${dayFromToday(1)}`);
  await core.page.getByRole('button', { name: /^Roll call/ }).click();
  const meeting = core.page.getByRole('dialog', { name: 'Roll call' });
  await expect(meeting).toContainText(/7:00.*Hall/);
  await expect(meeting.getByLabel('Room', { exact: true })).toBeVisible();
  await meeting.getByRole('link', { name: 'Open policy' }).click();
  await expect(core.page).toHaveURL(/policies\/ROLL$/);
  await core.go('today');
  await core.page.keyboard.press('/');
  await core.page.keyboard.type('roll');
  await expect(core.page.locator('.results .what')).toHaveText([/^Roll call,/, /^Attendance,/]);
  await core.page.keyboard.press('Enter');
  await expect(core.page).toHaveURL(/policies\/ROLL$/);
});

test('the calendar reads every page of bookings, and follows policies without loading their content', { tag: '@slow' }, async () => {
  const { page } = denver;
  const day = '2033-05-02';
  for (const [room, title] of [['North', 'Chess'], ['South', 'Choir'], ['South', 'Drama']]) {
    if (title !== 'Drama') await core.post('/v1/resources', { name: room });
    await core.post(`/v1/bookings?confirm=${title === 'Drama'}`, { resource: room, event: { ...event(title!, 0, '09:00'), start: `${day}T09:00:00` } });
  }
  await page.route('**/v1/bookings?*', (route) => route.continue({ url: `${route.request().url()}&limit=1` }));
  await denver.calendar('Day', day);
  await expect(denver.event('Chess')).toContainText('North');
  await expect(denver.event('Drama')).toContainText('South (Core) is unavailable');

  const lists: string[] = [];
  page.on('request', (request) => request.url().includes('/v1/policies') && lists.push(request.url()));
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'OPEN', title: 'Open gyms', start_date: day } });
  await core.approve('OPEN');
  await expect(shownAt(denver, /Open gyms/)).toBeVisible();
  await core.post('/v1/policies/OPEN/revoke', {});
  await expect(shownAt(denver, /Open gyms/)).toHaveCount(0);
  expect(lists).toEqual([]);
});

test('dragging or deleting an approved series is a pending change that can be undone', { tag: '@slow' }, async () => {
  const uid = 'policy-DRILL';
  await publish('DRILL', { title: 'Drill', start_date: '2031-06-02', end_date: '2031-06-30', description: 'Meet outside.', form: 'https://example.org/drill' });
  await core.patch(uid, { start: '2031-06-02T09:00:00', duration: 'PT1H', timeZone: 'America/Denver', showWithoutTime: null, recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'weekly' }] });
  await core.approve('DRILL');
  await core.calendar('Week', '2031-06-09');
  const block = core.event('Drill');
  const drag = async (hours: number) => {
    await dragDown(block, hours);
    await expect(button(core, 'This and following events')).toHaveCount(0);
    await button(core, 'All events').click();
    await workingCopy(uid).toMatchObject({ start: `2031-06-02T${9 + hours}:00:00` });
    await expect(core.page.getByText('Your change to “Drill” is pending approval.')).toBeVisible();
    await expect(block).toHaveAccessibleName(/9:00 – 10:00.AM.*Change pending/);
  };
  await drag(2);
  await denver.review('DRILL');
  await expect(changesAt(denver).locator('ins')).toHaveText([/^Jun 2, 2031, 11:00.AM$/]);
  await core.page.keyboard.press('Control+z');
  await policyAt(core, 'DRILL').toMatchObject({ state: 'approved', changed: false });
  await expect(block).not.toHaveAccessibleName(/Change pending/);

  await core.edit(block);
  await expect(core.panel).toContainText('This event is approved.');
  await core.panel.getByLabel('All events').check();
  await core.enter('Title', 'Fire drill');
  await expect(core.panel).toContainText('A change is pending approval.');
  await core.edit();
  await expect(core.panel.getByLabel('Title')).toHaveValue('Drill');
  await expect(core.panel.getByLabel('Description')).toHaveValue('Meet outside.');
  await core.panel.getByLabel('Description').fill('Meet inside.');
  await core.save();
  await core.edit();
  await workingCopy(uid).toMatchObject({ title: 'Fire drill', description: 'Meet inside.' });

  await button(core, 'Delete').click();
  await denver.review('DRILL');
  await expect(changesAt(denver)).toContainText('Pending cancellation by Core');
  await expect(block).toBeVisible();
  await core.undo('The cancellation of “Drill” is pending approval.');
  await workingCopy(uid).toMatchObject({ title: 'Fire drill', status: 'confirmed' });
});

test('editing a proposed event never stores its label, note or tentative status', { tag: '@slow' }, async () => {
  await core.post('/v1/events', event('Hearing', 3, '10:00', { uid: 'hearing', description: 'Room 4.' }));
  await core.post('/v1/policies/hearing/propose', {});
  await core.calendar('Day', dayFromToday(3));
  await core.edit(core.event('[Proposed] Hearing'));
  await expect(core.panel.getByLabel('Title')).toHaveValue('Hearing');
  await core.enter('Title', 'Public hearing');
  await expect(core.event('[Proposed] Public hearing')).toBeVisible();
  await core.dismiss('“Public hearing” was updated.');
  await core.edit();
  await core.panel.getByLabel('Description').press('Control+End');
  await core.page.keyboard.type(' Bring ID.');
  await core.save();
  await workingCopy('hearing').toMatchObject({ title: 'Public hearing', description: 'Room 4. Bring ID.' });
  await core.undo('“Public hearing” was updated.');
  await workingCopy('hearing').toMatchObject({ title: 'Public hearing', description: 'Room 4.' });
  expect(await core.get('/v1/events/hearing')).not.toHaveProperty('status');
});

test('an offline edit of an approved event is sent later, and keeps another pending change', { tag: '@slow' }, async () => {
  const { page, panel } = core;
  await core.post('/v1/events', event('Audit', 4, '10:00', { uid: 'audit', description: 'Annual.' }));
  await core.approve('audit');
  await core.patch('audit', { start: at(4, '14:00') });
  await core.calendar('Day', dayFromToday(4));
  await page.evaluate(async () => void (await navigator.serviceWorker.ready));
  line.is('down');
  await core.edit(core.event('Audit'));
  await panel.getByLabel('Description').press('Control+End');
  await page.keyboard.type(' Bring the books.');
  await core.save();
  await panel.getByRole('button', { name: 'Close' }).click();
  await page.reload();
  await expect(page.getByText('Not saved yet:').getByRole('link')).toHaveText(['Audit']);
  await core.patch('audit', { title: 'Audit, renamed' });
  line.is('up');
  await workingCopy('audit').toMatchObject({ title: 'Audit, renamed', start: at(4, '14:00'), description: 'Annual. Bring the books.' });
  await expect(page.getByText('Not saved yet:')).toBeHidden();
  await expect(core.event('Audit')).toHaveAccessibleName(/^Audit, 10:00/);
  await core.undo('Your change to “Audit” is pending approval.');
  await workingCopy('audit').toMatchObject({ title: 'Audit, renamed', start: at(4, '14:00'), description: 'Annual.' });
});

test('approvers reject a proposal and a pending change with a reason', async () => {
  const [kim, dan] = [await core.user('Lee', 'approver'), await denver.user('Dan', 'editor')];
  const reject = async (reason: string) => {
    await button(kim, 'Reject…').click();
    await kim.page.getByRole('dialog').getByLabel('Reason').fill(' ');
    await button(kim, 'Reject').click();
    await expect(kim.page.getByRole('dialog').getByLabel('Reason')).toHaveJSProperty('validationMessage', 'Enter a reason.');
    await kim.page.getByRole('dialog').getByLabel('Reason').fill(reason);
    await button(kim, 'Reject').click();
  };
  await publish('PARKS', { start_date: '2031-09-01', end_date: '2031-09-30', 'fasti:meeting': MEETING }, denver);
  await denver.post('/v1/policies/PARKS/propose', {});
  await denver.calendar('Week', '2031-09-01');
  await expect(denver.event('PARKS')).toBeVisible();
  await Promise.all([kim.review('PARKS'), dan.go('policies/PARKS')]);
  await expect(button(kim, 'Reject…')).toBeVisible();
  await expect(kim.page.getByRole('button', { name: /Decline|Withdraw|Revoke/ })).toHaveCount(0);
  await reject('<b>No</b> budget');
  await expect(dan.page.getByText('Rejected', { exact: true })).toBeVisible();
  await expect(dan.page.locator('.rejection')).toContainText(/Rejected by Lee \(Core\).*<b>No<\/b> budget/);
  await expect(shownAt(denver, /PARKS/)).toHaveCount(0);

  await core.approve('PARKS');
  await expect(dan.page.getByText(/✓ Ann.* \(Core\) approved it/)).toBeVisible();
  await button(dan, 'Change').click();
  await dan.page.getByLabel('Title').fill('Gardens');
  await button(dan, 'Save and request approval').click();
  await expect(kim.page.getByText('A change by Dan (Denver) awaits approval.')).toBeVisible();
  await policyAt(core, 'PARKS').toMatchObject({ proposed: [{ by: [{ person: 'Dan' }] }] });
  await button(kim, 'I’ve reviewed the update').click();
  await reject('Keep the name');
  await expect(dan.page.locator('.rejection')).toContainText(/Change rejected by Lee \(Core\).*Keep the name/);
  await expect(dan.page.getByRole('heading', { level: 1 })).toHaveText('PARKS');
  await dan.page.getByText('Show the rejected change').click();
  await expect(dan.page.locator('.rejection ins')).toHaveText('Gardens');
  await expect(denver.event('PARKS')).toBeVisible();
  await Promise.all([kim.close(), dan.close()]);
});

test('withdrawing a request never ends an approval, and withdrawing the policy cancels it', async () => {
  await publish('POOL', { start_date: '2031-11-03', end_date: '2031-11-30', 'fasti:meeting': MEETING });
  await core.post('/v1/policies/POOL/propose', {});
  await core.review('POOL');
  await button(core, 'Withdraw').click();
  await core.approve('POOL');
  await core.choose('Withdraw');
  await expect(core.page.getByRole('log')).toContainText('Review it again');
  await policyAt(core, 'POOL').toMatchObject({ state: 'approved' });

  await core.patch('policy-POOL', { title: 'Pools' });
  await core.post('/v1/policies/POOL/propose', {});
  await core.review('POOL');
  await expect(changesAt(core)).toContainText('Pools');
  await expect(core.page.getByRole('button', { name: /^(Withdraw|Discard|Revoke)/ })).toHaveText(['Withdraw']);
  await button(core, 'Withdraw').click();
  await core.choose('Withdraw');
  await policyAt(core, 'POOL').toMatchObject({ state: 'approved', changed: false, proposed: [] });
  await denver.calendar('Week', '2031-11-03');
  await expect(denver.event('POOL')).toBeVisible();
  await core.go('policies/POOL');
  await core.more('Revoke policy…');
  await core.choose('Revoke policy');
  await expect(shownAt(denver, /pool/i)).toHaveCount(0);
});

test('a link opens the review of a request that the page has not read yet', async () => {
  await publish('RINK', { start_date: '2032-01-05', end_date: '2032-01-30' });
  await core.approve('RINK');
  await core.go('policies/RINK');
  let release = () => {};
  const released = new Promise<void>((done) => (release = done));
  await core.page.route('**/v1/policies/RINK', (route) => released.then(() => route.continue()).catch(() => {}));
  await core.patch('policy-RINK', { title: 'Rinks' });
  await core.post('/v1/policies/RINK/propose', {});
  await core.page.goto('/#/policies/RINK/review');
  await expect(core.page.getByRole('heading', { level: 1 })).toHaveCount(0);
  release();
  await expect(changesAt(core)).toContainText('Rinks');
  await expect(core.page.getByRole('region', { name: 'Decision' })).toBeVisible();
  await core.approve('RINK');
});

test('an office signs off, and the report lists evidence by version and office', async () => {
  await publish('SAFETY', { 'fasti:implement_by': '2024-05-01' });
  await core.approve('SAFETY');
  await policyAt(denver, 'SAFETY').toMatchObject({ state: 'approved' });
  await denver.go('policies/SAFETY');
  const card = denver.page.getByRole('region', { name: 'Sign-off' });
  await expect(card).toContainText(/0 of 3\s*Overdue Boston, Core, Denver.*Due May 1, 2024/);
  await denver.page.getByRole('link', { name: 'Review and sign off' }).click();
  await denver.page.getByLabel('Note').fill('Staff <i>trained</i>');
  await button(denver, 'Sign off').click();
  await expect(card).toContainText(/1 of 3.*Signed off late Denver.*✓ Denver signed off/);
  await expect(button(denver, 'Sign off')).toBeHidden();

  await publish('SAFETY', { title: 'Safety, revised', 'fasti:offices': ['Denver'], 'fasti:implement_by': '2024-06-01' });
  await core.approve('SAFETY');
  await expect(button(denver, 'Sign off')).toBeVisible();
  await core.go('policies/SAFETY');
  await expect(core.page.getByText('This policy does not apply to your office.')).toBeVisible();
  await core.page.getByRole('link', { name: 'View report by office' }).click();
  await expect(core.page.getByRole('heading', { level: 1 })).toHaveText('Policies');
  const cells = (version: RegExp, office: string) => core.page.getByRole('table', { name: version }).first().getByRole('row', { name: office }).getByRole('cell');
  const TIME = /\d:\d\d.[AP]M/;
  await expect(cells(/Safety, revised current/, 'Denver')).toHaveText([TIME, /no record/, 'Overdue']);
  await expect(cells(/Safety, revised/, 'Core')).toHaveCount(0);
  await expect(cells(/: SAFETY/, 'Denver')).toHaveText([TIME, /no record/, /[AP]M\s+Staff <i>trained<\/i>/]);
  await expect(cells(/: SAFETY/, 'Core')).toHaveText([TIME, /no record/, /no record/]);
  await core.page.getByText('Files for auditors').click();
  const proof = await core.api.get((await core.page.getByRole('link', { name: 'Proof of receipt' }).getAttribute('href'))!);
  expect([proof.status(), proof.headers()['content-type']]).toEqual([200, 'application/octet-stream']);
});

test('the page, the form and the table follow amendments and stays', async () => {
  const { page } = denver;
  const update = (fields: object) => core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'WAGE', ...fields } });
  const termsOn = async (day: string) => (await core.get(`/v1/policies/WAGE/terms?on=${day}`)).payload;
  const save = async () => {
    await button(denver, 'Save and request approval').click();
    await policyAt(core, 'WAGE').toMatchObject({ changed: true });
  };
  const approve = async () => {
    await core.approve('WAGE');
    await expect(changesAt(denver)).toBeHidden();
  };
  await publish('WAGE', { title: 'Overtime', start_date: '2020-01-01', end_date: '', description: 'Old rule.', weekly: 684, 'fasti:meeting': MEETING });
  await update({ 'fasti:from': '2024-07-01', description: 'New rul.', weekly: 844, 'fasti:implement_by': '2024-06-20' });
  await update({ 'fasti:from': '2090-01-01', weekly: 1128 });
  await policyAt(denver, 'WAGE').toMatchObject({ terms: { timeline: [{}, {}, {}] } });
  await denver.go('policies/WAGE');
  await expect(detail(denver, 'Weekly')).toHaveText('844');
  const periods = page.getByRole('list', { name: 'Timeline' }).getByRole('listitem');
  await expect(periods).toHaveText([/to Jun 30, 2024.*Weekly: 684/s, /Jul 1, 2024.*In force.*Weekly: 844/s, /From Jan 1, 2090\s+Upcoming\s+Weekly: 1128/]);
  await page.getByRole('link', { name: 'Review and sign off' }).click();
  await button(denver, 'Sign off').click();

  // A correction awaits approval, changes only the current period, and keeps the sign-off.
  await button(denver, 'Retract sign-off').waitFor();
  await denver.go('policies/WAGE');
  await button(denver, 'Change').click();
  await expect(page.getByLabel('Text', { exact: true })).toHaveValue('New rul.');
  await page.getByLabel('Text', { exact: true }).fill('New rule.');
  await denver.asCorrection();
  await save();
  await expect(changesAt(denver).locator('del, ins')).toHaveText(['rul', 'rule']);
  expect(await termsOn('2024-07-01')).toMatchObject({ description: 'New rul.' });
  await approve();
  expect([await termsOn('2024-06-30'), await termsOn('2024-07-01')]).toMatchObject([{ description: 'Old rule.' }, { description: 'New rule.' }]);

  const { today } = await core.get('/v1/policy-settings');
  await button(denver, 'Change').click();
  await page.getByLabel('Start time').fill('10:00');
  await page.getByLabel('From a date').check();
  await expect(page.getByLabel('Changes apply from')).toHaveValue(today);
  await save();
  await expect(changesAt(denver)).toContainText(/Recurring meeting From \w+ \d+, \d+\s+Mondays, 9 to 10.* → Mondays, 10 to 11.AM Mountain Time/);
  await look(page, 'policy-timeline', true);
  await approve();
  expect([await termsOn('2024-07-01'), await termsOn(today)]).toMatchObject([{ 'fasti:meeting': { time: '09:00' } }, { 'fasti:meeting': { time: '10:00' } }]);

  await update({ 'fasti:suspended': ['Boston'] });
  await approve();
  await core.go('compliance');
  const cells = core.page.getByRole('row', { name: /Overtime In force/ }).getByRole('cell');
  await expect(cells).toHaveText([/^Missed.*Suspended/, /^Overdue/, /^Signed off late/]);
  await button(denver, 'Retract sign-off').click();
  await denver.choose('Retract sign-off');
  await expect(cells.last()).toHaveText(/^Overdue/);
  await core.go('report/now/WAGE');
  await expect(core.page.getByRole('article')).toContainText('Retracted by Denver');
});

// Last, because it removes Boston from the network.
test('the report keeps and marks a sign-off that a removal cut off', { tag: '@slow' }, async ({ browser }) => {
  const boston = await Office.open(browser, nodes()[2]!);
  await publish('KEYS');
  await core.approve('KEYS');
  await policyAt(boston, 'KEYS').toMatchObject({ state: 'approved' });
  // Denver receives the sign-off, but Core removes Boston without it.
  await core.cut(denver, boston);
  await boston.post('/v1/policies/KEYS/sign-off', {});
  await denver.go('report/now/KEYS');
  const row = denver.page.getByRole('table', { name: /current/ }).getByRole('row', { name: 'Boston' });
  await expect(row.getByRole('cell').last()).toHaveText(/[AP]M\s*$/);
  expect((await core.api.delete(`/v1/members/${boston.node.office}`)).ok()).toBe(true);
  await core.cut();
  await expect(row).toContainText('former member', { timeout: 40_000 });
  await expect(row.getByRole('cell').last()).toHaveText(/[AP]M\s+voided/);
  await expect(denver.page.getByText('Voided: the office signed this record')).toBeVisible();
  await boston.close();
});
