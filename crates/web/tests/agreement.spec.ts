// Views and exports say what the API says, at two offices and on both sides of a midnight.
// The nodes start two days in the past, and FASTI_CLOCK names the file with their offset. The tests share one network, in order.

import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

const DAY_MS = 86_400_000;
const SYNCED = { timeout: 60_000 };
const WORDS: Record<string, string> = { in_force: 'In force', upcoming: 'Upcoming', suspended: 'Suspended', superseded: 'Superseded', ended: 'Ended', not_applicable: 'Not applicable' };
const POLICIES = ['AMENDED', 'EAST', 'GONE', 'LATER', 'LEAVING', 'NEW', 'OLD', 'STAY'];

interface Period {
  from: string;
  until: string | null;
  standing: string;
}

let core: Office, denver: Office, boston: Office;

test.setTimeout(400_000);
test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  denver = await Office.open(browser, nodes()[1]!, { timezoneId: 'Pacific/Honolulu' });
  boston = await Office.open(browser, nodes()[2]!);
});
test.afterEach(async () => {
  await Promise.all([core.cut(), denver.cut()]);
  await Promise.all([core.close(), denver.close(), boston.close()]);
});

const after = (day: string, days: number): string => new Date(Date.parse(day) + days * DAY_MS).toISOString().slice(0, 10);
const inWords = (day: string): string => new Date(day).toLocaleDateString('en-US', { dateStyle: 'medium', timeZone: 'UTC' });
const todayAt = async (office: Office): Promise<string> => (await office.get('/v1/policy-settings')).today;
const publish = (policy_id: string, start_date: string, fields = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date, ...fields } });
const amend = (policy_id: string, from: string, fields: object) => core.post('/v1/publish?confirm=true', { type: 'policy_update', payload: { policy_id, 'fasti:from': from, ...fields } });
const approve = (policy: string, supersedes: string[] = []) => core.post(`/v1/policies/${policy}/approve?confirm=true`, { supersedes });
const weekly = () => ({ recurrenceRules: [{ '@type': 'RecurrenceRule', frequency: 'weekly' }] });

async function synced(...others: Office[]) {
  const frontiers = async () => new Set(await Promise.all([core, ...others].map(async (office) => (await office.get('/v1/status')).frontier)));
  await expect.poll(async () => (await frontiers()).size, SYNCED).toBe(1);
}

/** The cells of the view's export, by policy and then by column. */
async function exported(office: Office): Promise<Record<string, Record<string, string>>> {
  const [download] = await Promise.all([office.page.waitForEvent('download'), office.button('Export CSV').click()]);
  const lines = readFileSync(await download.path(), 'utf8').trim().split('\r\n');
  const [head, ...rows] = lines.map((line) => line.slice(1, -1).split('","'));
  return Object.fromEntries(rows.map((cells) => [cells[0], Object.fromEntries(head!.map((name, index) => [name, cells[index]]))]));
}

/** What an office's node says in its terms, agenda and duties. The views under test read none of those. */
async function factsAt(office: Office, policy: string, today: string) {
  const { standing, timeline } = (await office.get(`/v1/policies/${policy}/terms`)) as { standing: string; timeline: Period[] };
  const isRunning = (period?: Period) => period?.standing === 'in_force' || period?.standing === 'suspended';

  const bars: Period[] = [];
  const dates: string[] = [];
  for (const [index, period] of timeline.entries()) {
    if (period.standing === 'ended') dates.push(...(isRunning(timeline[index - 1]) ? [after(period.from, -1)] : []));
    else if (isRunning(period) || isRunning(timeline[index - 1])) dates.push(period.from);

    if (period.standing === timeline[index - 1]?.standing && isRunning(period)) bars.at(-1)!.until = period.until;
    else if (isRunning(period)) bars.push({ ...period });
  }

  const { events } = await office.get(`/v1/events?expand=true&from=${today}&to=${after(today, 100)}`);
  for (const { event: part } of events) {
    const isDeadline = part['fasti:partOf']?.policy === policy && part.description?.startsWith('Required by');
    if (isDeadline && part.status !== 'cancelled') dates.push(part.start.slice(0, 10));
  }
  const { sign_offs = [] } = await office.get(`/v1/policy-spans?from=${today}&to=${after(today, 100)}`);
  for (const duty of sign_offs) if (duty.policy === policy && duty.state === 'open') dates.push(duty.due);

  return { standing, bars, next: dates.filter((day) => day >= today).sort()[0] };
}

/** The list must be open. It is compared first, so that a view from before midnight has to update by itself. */
async function expectAgreement(office: Office) {
  const { page } = office;
  const today = await todayAt(office);
  const facts = new Map<string, Awaited<ReturnType<typeof factsAt>>>();
  for (const policy of POLICIES) facts.set(policy, await factsAt(office, policy, today));

  await expect(page.getByText(`policies as of ${inWords(today)}`)).toBeVisible(SYNCED);
  for (const [policy, { standing, next }] of facts) {
    const row = page.getByRole('row').filter({ has: page.getByRole('link', { name: policy, exact: true }) });
    await expect(row.locator('.policy-status > span').first(), policy).toHaveText(WORDS[standing]!);
    await expect(row.locator('time'), policy).toHaveText(next ? [inWords(next)] : []);
  }
  const list = await exported(office);
  for (const [policy, { standing }] of facts) expect(list[policy]!.Status!.split(', ')[0], policy).toBe(WORDS[standing]);

  await office.go('timeline');
  await office.button('Year').click();
  const firstShown = `${today.slice(0, 8)}01`;
  for (const [policy, { bars }] of facts) {
    const shown = bars.filter(({ until }) => until === null || until >= firstShown);
    const titles = shown.map(({ from, until, standing }) => `${WORDS[standing]}: ${until ? `${inWords(from)} to ${inWords(until)}` : `Effective ${inWords(from)}`}`);
    const line = page.locator('.timeline li').filter({ has: page.getByRole('link', { name: policy, exact: true }) });
    const drawn = line.locator('.bar-of:not([data-standing=not_applicable])');
    await expect.poll(() => drawn.evaluateAll((all) => all.map((bar) => bar.getAttribute('title'))), policy).toEqual(titles);
  }

  await office.go('today');
  const inForce = POLICIES.filter((policy) => facts.get(policy)!.standing === 'in_force');
  await expect.poll(async () => (await page.locator('.in-force li a').allTextContents()).sort()).toEqual(inForce);

  await expectTableAndReport(office);
  await office.go('list');
}

async function expectTableAndReport(office: Office) {
  await office.go('compliance');
  await expect(office.page.getByRole('columnheader')).toHaveText(['Policy', 'Boston', 'Core', 'Denver']);
  // Only Core's system works.
  const cells = office.page.getByRole('row', { name: /^LATER/ }).getByRole('cell');
  await expect(cells).toHaveText(['Received', 'Confirmed by integrations', 'Received'], SYNCED);

  const { policies } = await office.get('/v1/report');
  const table = await exported(office);
  for (const { policy, compliance } of policies) {
    expect(table[policy]!.Status!.split(', ')[0], policy).toBe(WORDS[compliance.standing]);
    for (const { name, standing, duties } of compliance.offices) {
      const cell = table[policy]![name]!;
      expect(cell.includes('Suspended'), `${policy} at ${name}`).toBe(standing === 'suspended');
      expect(cell.includes('Overdue'), `${policy} at ${name}`).toBe(duties.some(({ state }: { state: string }) => state === 'overdue'));
    }
  }

  await office.go('report');
  await office.page.getByLabel('Approved policies only').check();
  const approved = ['LATER', 'LEAVING', 'NEW', 'OLD', 'STAY'];
  await expect(office.page.getByRole('article').getByRole('heading', { level: 2, name: /^[A-Z]+$/ })).toHaveText(approved);
  await expect(office.page.getByRole('article', { name: 'LEAVING' })).toContainText('Approved by');
  expect(Object.keys(await exported(office)).sort()).toEqual(approved);
}

test('the list, the timeline, Today, the table and their exports have the node’s standings and dates', async () => {
  const today = await todayAt(core);
  const day = (days: number) => after(today, days);
  await core.api.put('/v1/four-eyes', { data: { on: false } });
  await core.post('/v1/subscriptions', { name: 'Files', callback_url: `file://${core.node.dir}` });
  await denver.post('/v1/subscriptions', { name: 'CRM', callback_url: `${process.env.FASTI_CLOSED_ORIGIN}/hook`, kind: 'webhook' });

  await publish('STAY', day(-20), { 'fasti:deadlines': { Audit: day(10), Review: day(40) } });
  await amend('STAY', day(1), { 'fasti:suspended': ['Denver'] });
  await amend('STAY', day(31), { 'fasti:suspended': false });
  await publish('AMENDED', day(-20), { limit: 1, end_date: day(45), 'fasti:implement_by': day(0) });
  await amend('AMENDED', day(1), { limit: 2 });
  await publish('EAST', day(-20), { 'fasti:offices': ['Boston', 'Austin'] });
  await amend('EAST', day(20), { 'fasti:offices': ['Boston', 'Denver'] });
  await publish('GONE', day(-20), { end_date: day(0), 'fasti:offices': ['Core'] });
  await publish('OLD', day(-100));
  await publish('LEAVING', day(-100), { 'fasti:deadlines': { Renewal: day(20) } });
  await publish('NEW', day(1));
  await publish('LATER', day(15));
  for (const policy of ['STAY', 'OLD', 'LEAVING']) await approve(policy);
  await approve('NEW', ['OLD']);
  await approve('LATER', ['LEAVING']);
  expect((await core.api.delete(`/v1/members/${nodes()[3]!.office}?confirm=true`)).ok()).toBe(true);
  await synced(denver, boston);

  for (const office of [core, denver]) {
    await office.page.clock.setSystemTime(Date.now() - 2 * DAY_MS);
    await office.logIn();
    await office.go('list');
    await expectAgreement(office);
  }
  await expect(core.page.getByRole('row', { name: /^LEAVING/ })).toContainText(`${inWords(day(15))} Superseded by LATER`);

  writeFileSync(process.env.FASTI_CLOCK!, '+0');
  for (const office of [core, denver, boston]) await expect.poll(() => todayAt(office)).not.toBe(today);
  for (const office of [core, denver]) {
    await office.page.clock.setSystemTime(Date.now());
    await expectAgreement(office);
  }
  await expect(denver.page.getByRole('row', { name: /^STAY/ }).getByRole('cell')).toContainText(['Suspended', `${inWords(day(31))} In force again`]);
  await look(denver.page, 'agreement-list');
  await denver.go('timeline');
  await look(denver.page, 'agreement-timeline', true);
});

/** Adds an approver at Core, and returns a function that posts in their name. */
async function approver(name: string) {
  const { password } = await core.post('/v1/users', { name, role: 'approver' });
  const authorization = `Basic ${btoa(`${name}:${password}`)}`;
  return async (path: string, data: object, headers = {}) => {
    const response = await core.api.post(path, { data, headers: { authorization, ...headers } });
    expect(response.ok(), await response.text()).toBe(true);
  };
}

test('the report names a take-over, and the offices without a receipt', async () => {
  await core.api.put('/v1/four-eyes', { data: { on: true } });
  const amy = await approver('amy');
  const ben = await approver('ben');
  const seen = async () => ({ 'if-match': `"${(await core.get('/v1/policies/FINES')).etag}"` });
  await Promise.all([core.cut(boston), denver.cut(boston)]);
  await ben('/v1/publish', { type: 'policy_start', payload: { policy_id: 'FINES', title: 'Fines', start_date: dayFromToday(5), fine: 50, 'fasti:review': 'proposal' } });
  await amy('/v1/publish', { type: 'policy_update', payload: { policy_id: 'FINES', fine: 60 } });
  await amy('/v1/policies/FINES/reject', { reason: 'Corrected' });
  await ben('/v1/policies/FINES/propose', {}, await seen());
  await amy('/v1/policies/FINES/approve', {}, await seen());

  await core.logIn();
  await core.go('report/now/FINES');
  const fact = (name: string) => core.page.locator('.facts div', { hasText: name }).getByRole('definition');
  await expect(fact('Approved by')).toContainText('amy');
  await expect(fact('Written by')).toHaveText(/^ben[^,]*$/);
  await expect(fact('Taken over')).toHaveText(/^ben.*took over the edits by amy/);
  await expect(fact('No receipt from')).toHaveText('Boston', SYNCED);
  await look(core.page, 'agreement-report', true);
});

test('each office sees its own room for a policy’s meeting, and a card leads to its control', async () => {
  const day = dayFromToday(8);
  for (const [office, name] of [[core, 'Hall'], [denver, 'Annex']] as const) await office.post('/v1/resources', { name });
  await denver.post('/v1/bookings', { resource: 'Annex', event: event('Choir', 8, '13:00') });
  await publish('DRILL', dayFromToday(1), { title: 'Drill', 'fasti:meeting': { time: '13:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=DAILY' }, end_date: dayFromToday(10) });
  await synced(denver, boston);
  await core.post('/v1/bookings', { resource: 'Hall', uid: 'DRILL' });
  await denver.post('/v1/bookings?confirm=true', { resource: 'Annex', uid: 'DRILL' });
  await synced(denver, boston);

  for (const [office, room] of [[core, 'Hall'], [denver, 'Annex is unavailable'], [boston, '']] as const) {
    await office.logIn();
    await office.calendar('Day', day);
    const name = await office.event('Drill').getAttribute('aria-label');
    expect(name!.match(/Hall|Annex( \(Denver\))?( is unavailable)?/g) ?? []).toEqual(room ? [room] : []);
  }

  await denver.go('today');
  await denver.conflict('Drill').getByRole('link', { name: 'Change room…' }).click();
  const dialog = denver.page.getByRole('dialog', { name: /Drill/ });
  await expect(dialog.getByRole('status').first()).toContainText('Annex: booked by Denver');
  await expect(dialog.getByRole('button', { name: 'Save room' })).toBeVisible();
  await look(denver.page, 'agreement-meeting');
});

test('forms and Rooms know a series’ room on every date, and its clashes are one task', async () => {
  const { page } = core;
  const { id } = await core.post('/v1/resources', { name: 'Library' });
  await core.post('/v1/bookings', { resource: 'Library', event: event('Book club', 14, '15:00', weekly()) });
  await core.logIn();

  // Bookings reach only 400 days ahead.
  const far = dayFromToday(14 + 70 * 7);
  expect((await core.get(`/v1/bookings?resource=Library&from=${far}T00:00:00Z`)).bookings).toEqual([]);
  await core.go(`rooms/${far}`);
  await expect(page.getByRole('group', { name: 'Library' }).getByRole('button', { name: /^Busy, 3:00.PM – 4:00.PM/ })).toBeVisible();
  await look(page, 'agreement-rooms');
  await core.calendar('Day', far);
  await page.getByLabel('Add an event').fill(`Gala ${far} 3pm`);
  await core.button('More options').click();
  await core.panel.getByLabel('Room', { exact: true }).selectOption(id as string);
  await expect(core.panel.getByRole('status').first()).toHaveText(/^\s*Library: booked\s+available at 4:00/);
  await look(page, 'agreement-form');
  await page.keyboard.press('Escape');

  // Only the first date is free.
  await page.getByLabel('Add an event').fill(`Chess ${dayFromToday(7)} 3pm weekly in Library`);
  await expect(page.locator('.chips')).toContainText(/Library: booked on .*\(\+\d+ more\)/);
  await look(page, 'agreement-quick-add');
  await page.getByLabel('Add an event').press('Enter');
  await core.choose('Continue anyway');
  const displaced = async () => (await core.get('/v1/bookings?resource=Library&state=displaced')).bookings;
  await expect.poll(displaced).not.toEqual([]);
  const [first, ...later] = await displaced();

  await core.post('/v1/events', event('Stand-up', 1, '09:00'));
  await core.go('today');
  await expect(core.conflict('Chess').filter({ visible: true })).toHaveCount(1);
  await expect(page.getByText(`Chess: ${later.length} more dates`)).toBeVisible();
  await look(page, 'agreement-today', true);
  await page.setViewportSize({ width: 375, height: 700 });
  const top = async (name: string) => (await page.getByRole('region', { name }).boundingBox())!.y;
  expect(await top('Upcoming')).toBeLessThan(Math.min(await top('Policy dates'), await top('In force at Core')));

  await core.conflict('Chess').first().getByRole('link', { name: 'Change room…' }).click();
  await expect(core.panel.getByLabel('Room', { exact: true })).toHaveValue(id as string);
  expect(decodeURIComponent(page.url())).toContain(first.occurrence);
});

test('a card opens its own date of a series, and names a split’s fields', async () => {
  const third = at(17, '10:00');
  for (const uid of ['sync', 'retro']) await core.post('/v1/events', event(uid, 3, '10:00', { uid, ...weekly() }));
  await synced(denver, boston);
  await Promise.all([core.cut(denver), boston.cut(denver)]);
  await core.patch('sync', { recurrenceOverrides: { [third]: { title: 'Planning' } } });
  await denver.patch('sync', { recurrenceOverrides: { [third]: { title: 'Budget' } } });
  await core.post('/v1/events/retro/split', { recurrence_id: at(10, '10:00'), patch: { title: 'Review' } });
  await denver.patch('retro', { recurrenceOverrides: { [third]: { duration: 'PT2H' } } });
  await Promise.all([core.cut(), boston.cut()]);
  await synced(denver, boston);

  await core.logIn();
  await core.go('today');
  await expect(core.conflict('retro')).toContainText(`Time on ${inWords(third.slice(0, 10))}`);
  await expect(core.conflict('retro')).not.toContainText('recurrenceOverrides');
  await look(core.page, 'agreement-cards');
  await core.conflict('Planning').getByRole('link', { name: 'View' }).click();
  await expect(core.panel).toContainText(/Planning|Budget/);
  expect(decodeURIComponent(core.page.url())).toContain(third);
});

test('a search has dates in the reader’s zone, and finds a booking by its room', async () => {
  const { page } = denver;
  await denver.post('/v1/resources', { name: 'Observatory' });
  await denver.post('/v1/bookings', { resource: 'Observatory', event: event('Tokyo call', 6, '09:00', { timeZone: 'Asia/Tokyo' }) });
  await denver.post('/v1/events', event('Tokyo report', -10, '09:00', { timeZone: 'Asia/Tokyo', ...weekly() }));
  await denver.logIn();
  await page.getByRole('button', { name: 'Search' }).click();

  // At 9:00 in Tokyo, it is still the day before in Honolulu.
  await page.getByRole('searchbox').fill('tokyo');
  const results = page.locator('.results li .quiet');
  await expect(results).toHaveText([`${inWords(dayFromToday(3))} · Recurring`, `${inWords(dayFromToday(5))} · Observatory`]);
  await look(page, 'agreement-search', true);
  await page.getByRole('searchbox').fill('observatory');
  await expect(results).toHaveCount(1);
  await page.getByRole('searchbox').press('Enter');
  await expect(denver.panel).toContainText('Tokyo call');
});
