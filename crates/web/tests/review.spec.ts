// Reviews and separate decisions, a director's sign-off, a policy's meeting in the calendar, the table's days, and pasted text.

import { expect, test, type Locator } from '@playwright/test';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

const PICTURES = process.env.FASTI_PAGE_PICTURES;
const MEETING = { time: '09:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO' };
const rules = (meals: number, lodging: number) =>
  `# Meals\n\nMeals are paid up to $${meals} a day. Keep each receipt, and file it within ten days of your return.\n\n# Travel\n\nBook the cheapest reasonable fare.\n\n# Lodging\n\nLodging is paid up to $${lodging} a night.`;

let core: Office;

test.beforeEach(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
});
test.afterEach(() => core.close());

const publish = (policy_id: string, fields: object) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: '2020-01-01', ...fields } });
const update = (policy_id: string, fields: object) => core.post('/v1/publish', { type: 'policy_update', payload: { policy_id, ...fields } });
const termsOn = async (id: string, day: string) => (await core.get(`/v1/policies/${id}/terms?on=${day}`)).payload;
const marks = (within: Locator) => within.locator('del, ins');

/** The accessibility rules take several seconds, so each test has them check only its main view. */
async function picture(office: Office, name: string, asksRules = false) {
  if (!PICTURES && !asksRules) return;
  const size = office.page.viewportSize()!;
  await look(office.page, name, asksRules);
  await office.page.setViewportSize(size);
}

test('an approver sees the changes since their review, and those made while they read', async () => {
  const kim = await core.user('Kim', 'approver');
  const { page } = kim;
  await publish('DRAFT', { title: 'Travel', description: rules(50, 190), 'fasti:review': 'proposal' });
  await kim.review('DRAFT');
  await kim.button('Reject…').click();
  await page.getByRole('dialog').getByLabel('Reason').fill('Meals cost more than that');
  await kim.button('Reject').click();
  await page.getByRole('heading', { name: 'Rejected' }).waitFor();
  await kim.go('today');
  await update('DRAFT', { description: rules(60, 190), 'fasti:review': 'proposal' });
  await kim.review('DRAFT');
  const since = page.locator('details', { hasText: 'Changes since your last review' });
  await expect(since.locator('del')).toHaveText(['50']);
  await expect(since.locator('ins')).toHaveText(['60']);

  await update('DRAFT', { description: rules(60, 900) });
  await expect(marks(page.getByRole('region', { name: 'Changed while you were reading' }))).toHaveText(['190', '900']);
  await expect(kim.button('Approve')).toBeDisabled();
  await picture(kim, 'review-since');
  await kim.button('I’ve reviewed the update').click();
  await kim.approveShown();
  await expect(since).toBeHidden();

  await page.getByRole('link', { name: 'Open policy' }).click();
  await page.getByRole('link', { name: 'History' }).click();
  const edits = page.getByRole('list', { name: 'History' }).getByRole('listitem').filter({ hasText: 'edited it' });
  for (const [index, expected] of [['190', '900'], ['50', '60']].entries()) {
    await edits.nth(index).locator('summary').click();
    await expect(marks(edits.nth(index))).toHaveText(expected);
  }
  await page.getByLabel('Older').selectOption({ index: (await page.getByLabel('Older').locator('option').count()) - 1 });
  await page.reload();
  await expect(marks(page.getByRole('region', { name: 'Compare versions' }))).toHaveText(['50', '60', '190', '900']);
  await edits.first().locator('summary').click();
  await picture(kim, 'review-history', true);

  await publish('NEXT', { title: 'Travel', start_date: '2020-01-01', description: rules(60, 200), 'fasti:review': 'proposal', 'fasti:replaces': 'DRAFT' });
  await kim.review('NEXT');
  await expect(marks(page.locator('div.changes'))).toHaveText(['900', '200']);
  await kim.close();
});

test('two authors’ amendments are decided separately', async () => {
  await publish('RATES', { title: 'Travel rates', description: rules(50, 190) });
  await core.approve('RATES');
  const [maria, ben, lee] = [await core.user('Maria'), await core.user('Ben'), await core.user('Lee', 'approver')];
  for (const [author, from, old, wanted] of [[maria, '2080-01-01', '$50', '$60'], [ben, '2080-06-01', '$190', '$400']] as const) {
    await author.go('policies/RATES');
    await author.button('Change').click();
    const text = author.page.getByLabel('Text', { exact: true });
    await text.fill((await text.inputValue()).replace(old, () => wanted));
    await author.page.getByLabel('Changes apply from').fill(from);
    await author.button('Save and request approval').click();
    await author.page.locator('div.changes').waitFor();
  }
  await lee.review('RATES');
  const [january, june] = [lee.page.getByRole('group', { name: /Jan 1, 2080/ }), lee.page.getByRole('group', { name: /Jun 1, 2080/ })];
  await expect(marks(january)).toHaveText(['50', '60']);
  await expect(june).toContainText('Ben');
  await picture(lee, 'review-separate', true);
  await june.getByRole('button', { name: 'Reject this change…' }).click();
  await lee.page.getByRole('dialog').getByLabel('Reason').fill('$400 a night is too much');
  await lee.button('Reject').click();
  await expect(june).toBeHidden();
  await expect.poll(async () => (await core.get('/v1/duties?user=Ben')).duties).toMatchObject([{ kind: 'revise' }]);
  expect((await core.get('/v1/duties?user=Maria')).duties).toEqual([]);

  await update('RATES', { 'fasti:deadlines': { Audit: '2080-03-01' } });
  await lee.button('I’ve reviewed the update').click();
  await january.getByRole('button', { name: 'Approve this change' }).click();
  await expect(lee.page.locator('div.changes .difference')).toHaveText([/Deadline: Audit\s+Mar 1, 2080/]);
  const terms = await termsOn('RATES', '2080-06-01');
  expect([terms.description, terms['fasti:deadlines']]).toEqual([rules(60, 190), undefined]);
  await Promise.all([maria, ben, lee].map((office) => office.close()));
});

test('an approved event that is not a policy shows the changes between its versions', { tag: '@slow' }, async () => {
  const { page } = core;
  await core.post('/v1/events', event('Gala', 40, '18:00', { uid: 'gala', description: 'Tickets cost $10.' }));
  await core.approve('gala');
  await core.patch('gala', { description: 'Tickets cost $20.' });
  await core.approve('gala');
  await core.patch('gala', { description: 'Tickets cost $90.' });
  await core.post('/v1/policies/gala/reject', { reason: 'Too much' });
  await core.logIn();
  await core.go('policies/gala');
  await page.getByText('Show the rejected change').click();
  await expect(marks(page.locator('.rejection'))).toHaveText(['20', '90']);
  await page.getByRole('link', { name: 'History' }).click();
  await expect(page.getByRole('list', { name: 'History' }).getByRole('listitem').filter({ hasText: 'edited it' })).toHaveText([/Text$/, /Text$/]);
  await page.getByRole('region', { name: 'Versions' }).getByRole('link', { name: 'Version 2' }).click();
  await page.getByText('Changes since version 1').click();
  await expect(marks(page.getByRole('article'))).toHaveText(['10', '20']);
});

test('a director sees the change and one button, and finds the due date in the calendar and the timeline', async () => {
  const text = (limit: number) => Array.from({ length: 30 }, (_, index) => `## Section ${index + 1}\n\nLimit ${index + 1} is $${index < 12 ? limit : 50}. Staff keep each receipt and file it within ten days.`).join('\n\n');
  const [from, due] = [dayFromToday(20), dayFromToday(10)];
  await publish('LONG', { title: 'Purchasing', description: text(50), 'fasti:implement_by': dayFromToday(5) });
  await core.post('/v1/policies/LONG/sign-off', {});
  await update('LONG', { 'fasti:amendments': { '2021-01-01': { fee: 1 }, '2022-01-01': { fee: 2 }, [from]: { description: text(75), 'fasti:implement_by': due } } });
  await core.logIn();
  const { page } = core;
  await core.calendar('Month', due);
  await picture(core, 'review-calendar');
  await core.go('timeline');
  await expect(page.locator('.timeline li', { hasText: 'Purchasing' }).locator('.dates > span')).toHaveText([/^Sign-off due/, /^Sign-off due/, /^Amended/]);
  await picture(core, 'review-timeline');
  await core.calendar('Day', due);
  await core.shown.getByRole('link', { name: 'Sign-off due: Purchasing' }).click();
  for (const size of [{ width: 375, height: 667 }, { width: 1440, height: 900 }]) {
    await page.setViewportSize(size);
    await expect(page.getByRole('group', { name: 'What the amendment changes' }).locator('ins').first()).toBeInViewport({ ratio: 1 });
    await expect(core.button('Sign off')).toBeInViewport({ ratio: 1 });
    await core.button('Sign off').click({ trial: true });
    expect(await page.evaluate(() => scrollY)).toBe(0);
  }
  await expect(core.button('Retract sign-off')).toBeHidden();
  await picture(core, 'review-sign-off', true);
  await core.button('Sign off').click();
  await expect(core.button('Retract sign-off')).toBeVisible();

  // A correction keeps the sign-off, and the report says so.
  await update('LONG', { title: 'Purchases' });
  await core.go('report/now/LONG');
  const table = page.getByRole('table', { name: /current/ });
  await expect(table.getByRole('row', { name: 'Core' }).getByRole('cell').last()).toContainText('Version 2');
  await expect(table.getByRole('row', { name: 'Total' }).getByRole('cell').last()).toHaveText('1 of 2');
  await page.keyboard.press('/');
  await page.keyboard.type('purchases');
  await expect(page.locator('.results li')).toHaveCount(1);
});

test('a policy’s meeting is dragged, skipped and given a local room', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  const { page } = denver;
  const meeting = denver.event('Coaches');
  async function drag(hours: number, scope: string, days = 0) {
    await meeting.scrollIntoViewIfNeeded();
    const { x, y, width } = (await meeting.boundingBox())!;
    await page.mouse.move(x + width / 2, y + 10);
    await page.mouse.down();
    await page.mouse.move(x + width / 2 + days * width, y + 10 + 64 * hours, { steps: 4 });
    await page.mouse.up();
    await denver.choose(scope);
  }
  async function approve() {
    await denver.dismiss('is pending approval');
    await expect.poll(() => core.get('/v1/policies/MEET')).toMatchObject({ changed: true });
    await core.approve('MEET');
    await expect.poll(() => denver.get('/v1/policies/MEET')).toMatchObject({ changed: false });
  }
  await denver.post('/v1/resources', { name: 'Annex' });
  // January 1, 2080 is a Monday.
  await publish('MEET', { title: 'Coaches', start_date: '2080-01-01', end_date: '2080-03-31', 'fasti:meeting': MEETING });
  await core.approve('MEET');
  await denver.logIn();
  await denver.calendar('Week', '2080-01-08');
  await drag(2, 'This event');
  await denver.notice('is pending approval').waitFor();
  await denver.review('MEET');
  await expect(page.locator('div.changes .difference')).toHaveText([/Meeting of Jan 8, 2080\s+Usual time → Jan 8, 2080, 11:00.AM/]);
  await approve();
  await denver.calendar('Week', '2080-01-08');
  await expect(meeting).toHaveAccessibleName(/, 11:00.AM/);

  await denver.calendar('Week', '2080-02-05');
  await drag(2, 'This and following events');
  await denver.dismiss('is pending approval');
  // The calendar still shows the approved time, so a second drag overwrites a change that its author cannot see.
  await drag(1, 'This and following events');
  await expect(page.getByRole('dialog')).toContainText('This replaces a pending change to the same meetings');
  await picture(denver, 'review-drag-surprise');
  await denver.choose('Cancel');
  await denver.dismiss('The change was not saved');
  expect((await denver.get('/v1/policies/MEET')).content['fasti:policy'].amendments).toMatchObject({ '2080-02-05': { 'fasti:meeting': [{ time: '11:00' }] } });
  await drag(1, 'This and following events');
  await denver.choose('Continue anyway');
  await approve();
  expect([await termsOn('MEET', '2080-01-29'), await termsOn('MEET', '2080-02-12')]).toMatchObject([{ 'fasti:meeting': { time: '09:00' } }, { 'fasti:meeting': { time: '10:00' } }]);

  // One skipped day is in the original terms, and the other in the amendment.
  for (const day of ['2080-01-15', '2080-02-12']) {
    await denver.calendar('Week', day);
    await meeting.click();
    await denver.choose('Skip this date');
    await approve();
    await expect(meeting).toHaveCount(0);
  }
  await denver.calendar('Week', '2080-02-19');
  await meeting.click();
  await page.getByLabel('Start date').fill('2080-02-20');
  await denver.choose('Move meeting');
  await approve();
  await expect(meeting).toHaveAccessibleName(/, 10:00.*Feb 20/);
  await denver.calendar('Week', '2080-03-04');
  await drag(1, 'All events', 1);
  await approve();
  await expect(meeting).toHaveAccessibleName(/, 11:00.*Tue, Mar 5/);

  // The count covers the meetings before the amendment too.
  await publish('FEW', { title: 'Coaches', start_date: '2081-01-06', 'fasti:meeting': { ...MEETING, rule: 'FREQ=WEEKLY;BYDAY=MO;COUNT=3' } });
  await denver.calendar('Week', '2081-01-13');
  await drag(1, 'This and following events', 1);
  await denver.dismiss('was moved');
  const { occurrences } = await denver.get('/v1/events?expand=true&from=2081-01-01&to=2081-03-01&zone=America/Denver');
  expect(occurrences.flatMap(({ uid, start }: { uid: string; start: string }) => (uid.includes('-meeting') ? start : []))).toEqual(['2081-01-06T09:00:00', '2081-01-14T10:00:00', '2081-01-21T10:00:00']);

  await publish('SOON', { title: 'Referees', start_date: dayFromToday(0), 'fasti:meeting': { ...MEETING, rule: 'FREQ=DAILY;COUNT=5' } });
  await denver.calendar('Day', dayFromToday(2));
  await denver.event('Referees').click();
  await page.getByLabel('Room', { exact: true }).selectOption({ index: 1 });
  await picture(denver, 'review-meeting', true);
  await denver.choose('Save room');
  await expect(denver.event('Referees')).toContainText('Annex');
  expect(await denver.get('/v1/policies/SOON')).toMatchObject({ changed: false });
  await denver.event('Referees').click();
  await page.getByLabel('Start time').fill('13:00');
  await denver.choose('Move meeting');
  await expect(denver.event('Referees')).toHaveAccessibleName(/, 1:00.*PM.*Annex/);

  // A policy that was published without approval needs none for a skip.
  await denver.event('Referees').click();
  await denver.choose('Skip this date');
  await denver.notice('is skipped on').waitFor();
  await expect(denver.event('Referees')).toHaveCount(0);
  await denver.close();
});

test('a clash in a series is shown before saving, and marks only its own day', { tag: '@slow' }, async () => {
  const { page } = core;
  const { id } = await core.post('/v1/resources', { name: 'Hall' });
  await core.post('/v1/bookings', { resource: 'Hall', event: event('Choir', 9, '09:30') });
  await core.logIn();
  await core.calendar('Day', dayFromToday(2));
  await page.getByLabel('Add an event').fill('Budget 9-10 weekly');
  await core.button('More options').click();
  await core.panel.getByLabel('Start date').fill(dayFromToday(2));
  await core.panel.getByLabel('Room', { exact: true }).selectOption(id as string);
  const day = new Date(`${at(9, '12:00')}Z`).toLocaleDateString('en-US', { weekday: 'short', month: 'short', day: 'numeric', timeZone: 'UTC' });
  await expect(core.panel.getByRole('status').filter({ hasText: 'Hall' })).toHaveText(`Hall is taken on ${day}.`);
  await picture(core, 'review-clash');
  await core.save();
  await core.choose('Continue anyway');
  await core.calendar('Day', dayFromToday(9));
  await expect(core.event('Budget')).toHaveAccessibleName(/^\[Room taken\] Budget, /);
  await core.calendar('Day', dayFromToday(16));
  await expect(core.event('Budget')).toHaveAccessibleName(/^Budget, /);
});

test('the table shows the policies in effect on a day, is quiet where all is well, and opens its evidence', async () => {
  const { page } = core;
  await publish('FUTURE', { title: 'Pool hours', start_date: '2080-01-08' });
  await publish('PAST', { title: 'Snow routes', end_date: '2020-12-31' });
  await publish('SIGNED', { title: 'First aid', 'fasti:implement_by': dayFromToday(9) });
  await core.post('/v1/policies/SIGNED/sign-off', { note: 'Kits checked' });
  await core.logIn();
  await core.go('compliance');
  const row = (title: string) => page.getByRole('row', { name: title });
  await expect(row('First aid').locator('td .symbol')).toHaveAccessibleName(/^Signed off/);
  await picture(core, 'review-table');
  await row('First aid').getByRole('button', { name: /^Signed off/ }).press('ArrowRight');
  await expect(row('First aid').getByRole('button', { name: /^Awaiting sign-off/ })).toBeFocused();
  await row('First aid').getByRole('button', { name: /^Signed off/ }).click();
  await expect(page.getByRole('dialog').getByRole('region', { name: 'Core' })).toContainText(/Received.*[AP]M.*Signed off.*Kits checked/s);
  await picture(core, 'review-evidence', true);
  await core.choose('Close');

  await page.getByLabel('In effect on').fill('2080-02-15');
  await expect(row('Pool hours')).toContainText('In force');
  await page.getByLabel('In effect on').fill('2020-10-15');
  await expect(row('Snow routes')).toContainText('In force');
  await page.getByLabel('As known then').check();
  await page.reload();
  await expect(page.getByText('No policy had been published')).toBeVisible();
});

test('text from Word keeps its headings, lists and tables', async () => {
  const { page } = core;
  // The markup of Word for Windows: lists are paragraphs, and their markers are text.
  const item = (level: number, marker: string, text: string) =>
    `<p class=MsoListParagraphCxSpMiddle style='text-indent:-.25in;mso-list:l0 level${level} lfo1'><![if !supportLists]><span style='mso-bidi-font-family:Calibri'><span style='mso-list:Ignore'>${marker}<span style='font:7.0pt "Times New Roman"'>&nbsp;&nbsp;\n</span></span></span><![endif]>${text}<o:p></o:p></p>\n\n`;
  const cell = (text: string, more = '') => `<td width=312 ${more} style='border:solid'>\n<p class=MsoNormal>${text}<o:p></o:p></p>\n</td>`;
  const html = `<html xmlns:o="urn:schemas-microsoft-com:office:office"><head><link rel=File-List href="clip_filelist.xml"><style><!-- p.MsoNormal {margin:0in;} --></style></head><body><!--StartFragment-->
    <h1><a name="_Toc1">Fees</a><o:p></o:p></h1>${item(1, '3.', 'Adults <b>pay</b>.')}${item(2, '(a)', 'Seniors pay half.')}${item(1, '4.', 'Children are free.')}
    <p class=MsoNormal>No refunds.<o:p></o:p></p><p class=MsoNormal><o:p>&nbsp;</o:p></p>${item(1, '·', 'Cash')}
    <table class=MsoTableGrid><tr>${cell('Kind')}${cell('Fee')}</tr><tr>${cell('Day | night', 'rowspan=2')}${cell('$5')}</tr><tr>${cell('$7')}</tr></table><!--EndFragment--></body></html>`;
  await core.logIn();
  await core.go('policies');
  await core.button('New policy').click();
  await page.getByLabel('Text').fill('Preamble');
  await page.getByLabel('Text').evaluate((area, html) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData('text/html', html);
    clipboardData.setData('text/plain', 'Fees\r\n3.\tAdults pay.');
    area.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
  }, html);
  await expect(page.getByLabel('Text')).toHaveValue(/^Preamble\n\n# Fees\n/);
  await core.button('Preview').click();
  const prose = page.locator('.prose');
  await expect(prose.getByRole('heading')).toHaveText('Fees');
  await expect(prose.locator('ol > li[value="3"] li')).toHaveText('(a) Seniors pay half.');
  await expect(prose.locator('li[value="4"]')).toHaveText('Children are free.');
  await expect(prose.locator('> p, > ul, strong')).toHaveText(['Preamble', 'pay', 'No refunds.', 'Cash']);
  await expect(prose.locator('th, td')).toHaveText(['Kind', 'Fee', 'Day | night', '$5', 'Day | night', '$7']);

  const paste = async (html: string, plain: string) => {
    await page.getByLabel('Text').fill('');
    await page.getByLabel('Text').evaluate((area, data) => {
      const clipboardData = new DataTransfer();
      for (const [type, text] of Object.entries(data)) clipboardData.setData(type, text);
      area.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
    }, { 'text/html': html, 'text/plain': plain });
  };
  await core.button('Preview').click();
  await paste('$50<sup>1</sup> per m<span style="font-size:0.6em;vertical-align:super">2</span> of CO<sub>2</sub><sup>Q</sup>, <s>not</s> <span style="text-decoration:line-through">ever</span> due', '$501 per m2 of CO2Q, not ever due');
  await expect(page.getByLabel('Text')).toHaveValue('$50¹ per m² of CO₂^(Q), [struck out: not] [struck out: ever] due');
  await paste('<table><tr><td>Grade<td>US<td>JP<tr><td>A<td colspan=2>100<tr><td>B<td><p>5</p><p>6</p><td>7<br>8</table>', 'Grade\nA');
  await expect(page.getByLabel('Text')).toHaveValue('| Grade | US | JP |\n| --- | --- | --- |\n| A | 100 | 100 |\n| B | 5; 6 | 7; 8 |\n\n');
  await paste('<a href="mailto:hr@example.org?subject=Leave">HR</a> or <a href="mailto:it@example.org">it@example.org</a>', 'HR or it@example.org');
  await expect(page.getByLabel('Text')).toHaveValue('HR (hr@example.org) or it@example.org');
  await paste('<ol type="a" start="2"><li>Meals<ol type="i" start="4"><li>Lunch</li><li><del>Wine</del></li></ol></li><li style="list-style-type:upper-alpha"><p>Fares</p></li></ol>', 'Meals\nLunch');
  await expect(page.getByLabel('Text')).toHaveValue('- b. Meals\n    - iv. Lunch\n    - v. [struck out: Wine]\n- C. Fares\n\n');

  const link = '<a href="https://example.org/gdpr" title="General rules">GDPR</a>';
  await paste(`<h2>Law</h2><p>See ${link} for more.</p>`, 'Law\nSee GDPR for more.');
  await expect(page.getByLabel('Text')).toHaveValue('## Law\n\nSee [GDPR](https://example.org/gdpr) for more.\n\n');
  await paste(`<p>See ${link} for <b>more</b>.</p>`, 'See GDPR for more.');
  await expect(page.getByLabel('Text')).toHaveValue('See [GDPR](https://example.org/gdpr) for **more**.');
  await paste('<table><tr><td><h2>Only <em>this</em></h2></table>', 'Only this');
  await expect(page.getByLabel('Text')).toHaveValue('Only *this*');
  await page.getByLabel('Text').fill('See [GDPR](https://example.org/gdpr "General rules") for more.');
  await core.button('Preview').click();
  await expect(prose).toHaveText('See GDPR for more.');
  await expect(prose.getByRole('link')).toHaveAttribute('title', 'https://example.org/gdpr "General rules"');
  await core.button('Preview').click();
});

test('conflicting texts show to their authors and the approver, and either version keeps the other edits', async ({ browser }) => {
  const denver = await Office.open(browser, nodes()[1]!);
  const textAt = async (office: Office) => (await office.api.get('/v1/policies/SPLIT').then((response) => response.json())).content?.description;
  await publish('SPLIT', { description: rules(50, 190) });
  await core.approve('SPLIT');
  await expect.poll(async () => (await (await denver.api.get('/v1/policies/SPLIT')).json()).state).toBe('approved');
  await core.cut(denver);
  await update('SPLIT', { description: rules(60, 200) });
  await denver.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'SPLIT', description: rules(70, 190).replace('cheapest', 'fastest') } });
  await core.cut();

  await expect.poll(() => textAt(core), { timeout: 40_000 }).toContain('fastest');
  const noor = await core.user('Noor', 'approver');
  await noor.review('SPLIT');
  const conflict = noor.conflict('has conflicting texts');
  const denvers = conflict.getByRole('group', { name: 'Denver' });
  await expect(denvers).toContainText('$70', { timeout: 40_000 });
  await picture(noor, 'policy-conflict');
  await expect(noor.button('Approve')).toBeHidden();
  // The card has only the clash, so the approver first sees the other edits to the text.
  await denvers.getByRole('button', { name: 'Approve this version' }).click();
  await expect(marks(noor.page.getByRole('dialog'))).toHaveText(['50', '70', 'cheapest', 'fastest', '190', '200']);
  await picture(noor, 'policy-conflict-others');
  await noor.choose('Cancel');

  await denver.logIn();
  await denver.go('today');
  const card = denver.page.getByRole('article', { name: 'SPLIT' }).filter({ hasText: 'has conflicting texts' });
  await expect(card.locator('.author strong')).toHaveText(['Denver', 'Core']);
  await expect(card.locator('mark')).toHaveText(['70', '60']);
  await picture(denver, 'today-conflict');
  await card.getByRole('link', { name: 'View' }).click();
  await denver.page.getByRole('heading', { name: 'SPLIT' }).waitFor();
  await denver.conflict('has conflicting texts').getByRole('group', { name: 'Denver' }).getByRole('button').click();
  await expect.poll(() => textAt(core)).toBe(rules(70, 200).replace('cheapest', 'fastest'));
  await expect(conflict).toBeHidden();
  await Promise.all([noor.close(), denver.close()]);
});

test('an import takes a header row and the meanings of statuses', async () => {
  const { page } = core;
  await core.logIn();
  await core.go('import');
  await page.getByLabel('What to import').selectOption('policies');
  await page.locator('input[type=file]').setInputFiles({ name: 'register.csv', mimeType: 'text/csv', buffer: Buffer.from('Number,Title,Start\nNumber,Title,Start,Status\nR-1,Dogs,2020-01-01,Parked\nR-2,Cats,2020-01-01,Active\n') });
  await page.getByLabel('Row with the column names').fill('2');
  await page.getByLabel('Row with the column names').blur();
  await page.getByLabel('Status: Parked').selectOption('skip');
  await core.button('Import now').click();
  await page.getByText('Import complete').waitFor();
  expect([(await core.api.get('/v1/policies/R-1')).status(), (await core.api.get('/v1/policies/R-2')).status()]).toEqual([404, 200]);
});

test('an import asks for the meaning of a column that may end its policies', async () => {
  const { page } = core;
  await core.logIn();
  await core.go('import');
  await page.getByLabel('What to import').selectOption('policies');
  await page.locator('input[type=file]').setInputFiles({ name: 'permits.csv', mimeType: 'text/csv', buffer: Buffer.from('Policy ID,Effective,Inspected\nPERMIT-1,2020-01-01,2021-06-30\n') });
  await expect(page.getByLabel('C: Inspected')).toHaveValue('');
  await page.getByLabel('C: Inspected').selectOption('text');
  await core.button('Import now').click();
  await page.getByText('Import complete').waitFor();
  expect((await core.api.get('/v1/policies/PERMIT-1')).status()).toBe(200);
});
