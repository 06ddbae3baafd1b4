// Authors, an approver and a reader take a long policy from its draft to its successor.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

test.setTimeout(600_000);

/** Each sentence is unique. The merge takes edits of nearly identical paragraphs for moves. */
const rulesOf = (section: number) => Array.from({ length: 10 }, (_, index) => `Staff file each receipt on form F${section}x${index} within ten days.`).join(' ');
/** About 3,000 words. */
const TEXT = Array.from({ length: 30 }, (_, index) => `## Section ${index + 1}\n\nLimit ${index + 1} is $50. ${rulesOf(index + 1)}`).join('\n\n');
const withLimits = (limits: Record<number, number>, text = TEXT) => Object.entries(limits).reduce((result, [section, amount]) => result.replace(new RegExp(`(Limit ${section} is .)\\d+`), (_, start) => start + amount), text);

let core: Office, denver: Office, author: Office, approver: Office;

test.beforeEach(async ({ browser }, { line }) => {
  [core, denver] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[1]!)];
  [author, approver] = [await denver.user(`Author${line}`), await core.user(`Approver${line}`, 'approver')];
});
test.afterEach(() => Promise.all([core, denver, author, approver].map((office) => office.close())));

const termsOn = (id: string, day: string, office = 'Denver') => denver.get(`/v1/policies/${id}/terms?on=${day}&office=${office}`);
const prose = (office: Office) => office.page.locator('article .prose');
const review = () => approver.page.locator('div.changes');

async function publish(policy_id: string, fields = {}) {
  await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id, start_date: '2020-01-01', description: TEXT, ...fields } });
  await author.go(`policies/${policy_id}`);
}

async function setLimits(office: Office, limits: Record<number, number>) {
  const text = office.page.getByLabel('Text', { exact: true });
  await text.fill(withLimits(limits, await text.inputValue()));
}

async function submit(office = author) {
  await office.button('Save and request approval').click();
  await expect(office.page.locator('.policy-form .primary')).toBeHidden();
}

/** Submits, and expects the warning that a later amendment keeps its own text. */
async function submitDespite(day: string) {
  await submit();
  const warning = author.page.getByText(`The amendment from ${day} overrides this change to "Text"`);
  await expect(warning.first()).toBeVisible();
}

async function openReview(id: string) {
  const { version } = await denver.get(`/v1/policies/${id}`);
  await expect.poll(async () => (await (await core.api.get(`/v1/policies/${id}`)).json()).proposed?.at(-1)?.version).toBe(version);
  await approver.go('policies');
  await approver.review(id);
}

async function approve(id: string) {
  await openReview(id);
  await approver.approveShown();
  await expect(author.page.locator('div.changes, .callout:has-text("approval")')).toBeHidden();
}

async function amend(from: string, limits: Record<number, number>) {
  await author.button('Change').waitFor();
  await author.go(`policies/${author.page.url().split('/')[5]}/${from}`);
  await author.button('Change').click();
  await setLimits(author, limits);
  await author.page.getByLabel('From a date').check();
  await expect(author.page.getByLabel('Changes apply from')).toHaveValue(from);
}

test('a long draft is approved, amended three times, and read by day and by version', async () => {
  const { page } = author;
  const reader = await denver.user('Reader', 'reader');
  await author.go('policies');
  await author.button('New policy').click();
  await page.getByLabel('Number').fill('TRAVEL');
  await page.getByLabel('Title').fill('Travel');
  await page.getByLabel('Effective date').fill('2020-01-01');
  await page.getByLabel('Text').fill('To do');
  await look(page, 'policy-new', true);
  await author.button('Save draft').click();
  await author.more('Discard draft');
  await expect.poll(() => denver.get('/v1/report/overview')).not.toHaveProperty('drafts');
  await author.button('Restore draft').click();
  await author.go('policies');
  await page.getByRole('region', { name: 'Drafts' }).getByRole('link', { name: 'Travel' }).click();
  await author.button('Edit').click();
  await page.getByLabel('Text').fill(TEXT);
  await author.button('Save draft').click();
  await expect(prose(author).getByRole('heading', { level: 2 })).toHaveCount(30);
  await reader.go('policies');
  await expect(reader.page.getByText('No policies yet.')).toBeVisible();
  for (const part of ['versions/1', 'review']) expect(await reader.page.evaluate(async (path) => (await fetch(path)).status, `/v1/policies/TRAVEL/${part}`)).toBe(404);
  await author.button('Request approval').click();
  await approve('TRAVEL');

  await amend('2021-01-01', { 28: 75 });
  await page.getByLabel('Sign-off due').fill('2080-01-15');
  await submit();
  await openReview('TRAVEL');
  await expect(review().locator('.of-text p')).toHaveText(['Section 28', /^\s*Limit 28 is \$5075\./]);
  await expect(review()).toContainText('Boston, Core, and Denver must sign off by Jan 15, 2080.');
  await reader.go('policies/TRAVEL');
  await expect(prose(reader)).toContainText('Limit 28 is $50');
  await expect(reader.page.getByRole('article')).not.toContainText('75');
  await approve('TRAVEL');
  await expect(prose(reader)).toContainText('Limit 28 is $75');

  await amend('2080-01-01', { 2: 90, 3: 90 });
  await submit();
  await author.button('Edit').click();
  await page.getByLabel('Changes apply from').fill('2020-06-01');
  await author.button('Save and request approval').click();
  await expect(page.getByRole('alert').first()).toContainText('cannot move');
  await page.getByLabel('Changes apply from').fill('2090-01-01');
  await submit();
  await approve('TRAVEL');

  // The third amendment precedes the second, and is rejected at first.
  await amend('2085-01-01', { 1: 99, 3: 60 });
  await submitDespite('Jan 1, 2090');
  await openReview('TRAVEL');
  await look(approver.page, 'policy-review', true);
  await approver.button('Reject…').click();
  await approver.page.getByRole('dialog').getByLabel('Reason').fill('Limit 1 is too high');
  await approver.button('Reject').click();
  await author.button('Revise').click();
  await expect(page.getByLabel('Changes apply from')).toHaveValue('2085-01-01');
  await setLimits(author, { 1: 60 });
  await submitDespite('Jan 1, 2090');
  await approve('TRAVEL');
  for (const [day, limits] of Object.entries({ '2020-12-31': {}, '2084-12-31': { 28: 75 }, '2085-01-01': { 1: 60, 3: 60, 28: 75 }, '2090-01-01': { 1: 60, 2: 90, 3: 90, 28: 75 } })) {
    expect((await termsOn('TRAVEL', day)).payload.description).toBe(withLimits(limits));
    await reader.page.getByLabel('Terms on').fill(day);
    await expect(prose(reader).locator('h2, p')).toHaveText(withLimits(limits).replaceAll('## ', '').split('\n\n'));
  }
  await reader.page.getByRole('list', { name: 'Timeline' }).getByRole('link').first().click();
  await reader.page.reload();
  await expect(prose(reader)).toContainText('Limit 28 is $50');
  await reader.page.getByRole('link', { name: 'History' }).click();
  await expect(reader.page.getByRole('region', { name: 'Versions' }).getByRole('link')).toHaveText(['Version 4', 'Version 3', 'Version 2', 'Version 1']);
  await reader.page.getByRole('link', { name: 'Version 3' }).click();
  await expect(prose(reader)).toContainText(/Limit 1 is \$50.*Limit 2 is \$90/s);
  await look(reader.page, 'policy-version', true);
  await reader.close();
});

test('two authors’ paragraphs merge, and only the same sentence needs a choice', async () => {
  await publish('SHARED', { description: `${TEXT}\n\n- Limit 31 is $50\n- Limit 32 is $50` });
  await denver.logIn();
  await denver.go('policies/SHARED');
  for (const office of [author, denver]) await office.button('Change').click();
  await setLimits(author, { 1: 11, 5: 11, 31: 11 });
  await setLimits(denver, { 2: 22, 5: 22, 32: 22 });
  for (const office of [author, denver]) await office.asCorrection();
  await submit(denver);
  await author.button('Save and request approval').click();
  await expect(author.page.locator('.clash .result')).toHaveText([/Limit 5 is \$11/, /Limit 5 is \$22/]);
  await look(author.page, 'policy-clash', true);
  await author.page.getByLabel('Keep theirs').check();
  await submit();
  expect((await denver.get('/v1/events/policy-SHARED')).description).toBe(`${withLimits({ 1: 11, 2: 22, 5: 22 })}\n\n- Limit 31 is $11\n- Limit 32 is $22`);
});

test('a policy is suspended, resumed and replaced', async () => {
  const { page } = author;
  await publish('OLD', { description: '# Fees\n\n| Kind | Fee |\n|-|-|\n| Adult | $5 |' });
  await author.more('Suspend…');
  await page.getByLabel('From', { exact: true }).fill('2021-01-01');
  await page.getByLabel('Selected offices').check();
  await page.getByLabel('Denver', { exact: true }).check();
  await look(page, 'policy-stay', true);
  await submit();
  await approve('OLD');
  expect([await termsOn('OLD', '2021-01-01'), await termsOn('OLD', '2021-01-01', 'Core')]).toMatchObject([{ standing: 'suspended' }, { standing: 'in_force' }]);
  await author.more('Resume…');
  await page.getByLabel('From', { exact: true }).fill('2022-01-01');
  await submit();
  await approve('OLD');

  await author.more('Replace…');
  await page.getByLabel('Number').fill('NEW');
  await page.getByLabel('Effective date').fill('2090-01-01');
  await submit();
  await openReview('NEW');
  await expect(review()).toContainText('replaces OLD');
  expect(await termsOn('OLD', '2090-01-01')).toMatchObject({ standing: 'in_force' });
  await approve('NEW');
  await page.getByRole('link', { name: 'OLD', exact: true }).click();
  const periods = page.getByRole('list', { name: 'Timeline' }).getByRole('listitem');
  await expect(periods).toHaveText([/to Dec 31, 2020/, /Suspended/, /In force/, /From Jan 1, 2090.*Superseded.*NEW/s]);
  await author.button('More').click();
  await author.button('Replace…').waitFor();
  await expect(author.button('Request approval')).toBeHidden();
  await page.keyboard.press('Escape');
  await expect(author.notice('is pending')).toHaveCount(0);
  await look(page, 'policy-periods', true);

  await periods.nth(1).getByRole('link').click();
  await author.more('Remove amendment…');
  await author.choose('Remove amendment');
  await expect(page.locator('.difference')).toHaveText([/Suspended at Jan 1, 2021 to Dec 31, 2021\s+Denver → none/, /Status Denver · Jan 1, 2021 to Dec 31, 2021\s+Suspended → In force/]);
});

test('an approver undoes a mistaken replacement after a confirmation', async () => {
  await publish('KEPT', { description: 'Lock the gate.' });
  await publish('WRONG', { description: 'Open the gate.', start_date: '2090-01-01' });
  await expect.poll(async () => (await core.api.get('/v1/policies/WRONG')).ok()).toBe(true);
  await core.post('/v1/policies/KEPT/approve', {});
  await core.post('/v1/policies/WRONG/approve?confirm=true', { supersedes: ['KEPT'] });

  await approver.go('policies/KEPT');
  await approver.more('Review for approval');
  await expect(approver.page.getByText('WRONG replaces this policy.')).toBeVisible();
  await look(approver.page, 'predecessor-review');
  await approver.button('Approve').click();
  await expect(approver.page.getByRole('dialog')).toContainText('WRONG');
  await look(approver.page, 'predecessor-confirmation');
  await approver.button('Continue anyway').click();
  await expect.poll(async () => (await core.get('/v1/policies/KEPT')).superseded_by).toBeNull();
});

test('the review predicts each office’s due date, and the table shows what is owed', async () => {
  const { page } = author;
  await publish('OWED', { description: 'Lock the gazebo.', 'fasti:offices': ['Denver'], 'fasti:implement_by': dayFromToday(-5) });
  await author.button('Change').click();
  await page.getByLabel('Boston', { exact: true }).check();
  await author.asCorrection();
  await author.button('Save and request approval').click();
  await page.locator('div.changes').waitFor();
  await openReview('OWED');
  await expect(review().locator('p', { hasText: 'must sign off' })).toHaveText([/^\s*Boston must sign off by [^.]*\.\s*$/, /Denver .*Already overdue/s]);
  const { sign_offs } = await core.get('/v1/policies/OWED/review');
  await approve('OWED');
  expect((await core.get('/v1/report?policy=OWED')).policies[0].compliance.offices).toMatchObject(sign_offs.map(({ name, due }: { name: string; due: string }) => ({ name, duties: [{ due }] })));

  await denver.post('/v1/publish', { type: 'policy_start', payload: { policy_id: 'IDEA', title: 'Picnics', start_date: '2030-01-01', 'fasti:review': 'draft' } });
  await author.go('compliance');
  await page.getByRole('link', { name: 'Picnics' }).waitFor();
  await look(page, 'policy-table', true);
  await page.getByLabel('Search policies').pressSequentially('the gazebo');
  await page.reload();
  await page.getByRole('link', { name: 'OWED' }).click();
  await page.getByRole('link', { name: 'All policies' }).click();
  await expect(page.getByRole('cell')).toHaveText([/^Awaiting sign-off Due /, 'Not applicable', /^Overdue/]);
  await page.setViewportSize({ width: 320, height: 760 });
  await expect(page.getByText('Overdue: Denver')).toBeInViewport({ ratio: 1 });
  // Boston joined later, so Denver's earlier date is not its own.
  const due = new Date(sign_offs.find(({ name }: { name: string }) => name === 'Boston').due).toLocaleDateString('en-US', { dateStyle: 'medium', timeZone: 'UTC' });
  await author.button('Filters').click();
  await page.getByRole('combobox', { name: 'Office' }).selectOption('Boston');
  await expect(page.getByRole('rowheader')).toContainText(`Due ${due}`);
});

test('each rejected amendment is revised by itself, and so is a discarded one', async () => {
  const { page } = author;
  const text = (rate: string, rule: string) => `The rate is ${rate}.\n\nKeep receipts.\n\nAsk ${rule}.`;
  await publish('BOTH', { description: text('0.10', 'first') });
  for (const [from, description] of [['2080-04-01', text('0.20', 'first')], ['2080-06-01', text('0.20', 'twice')]]) {
    await denver.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'BOTH', 'fasti:from': from, description, 'fasti:review': 'proposal' } });
  }
  await openReview('BOTH');
  await expect(review().locator('ins').first()).toHaveText('0.20');
  await core.post('/v1/policies/BOTH/reject', { reason: 'One at a time' });
  await expect(page.getByRole('button', { name: 'Revise' })).toHaveCount(2);
  await look(page, 'policy-revise');
  await author.button('Revise: Amendment of Jun 1, 2080').click();
  await expect(page.getByLabel('Text', { exact: true })).toHaveValue(text('0.10', 'twice'));
  await submit();
  await author.go('policies/BOTH');
  await expect(page.getByRole('button', { name: 'Revise' })).toHaveText(['Revise: Amendment of Apr 1, 2080']);

  await denver.logIn();
  await denver.review('BOTH');
  await denver.button('Discard change').click();
  await denver.choose('Discard change');
  await expect(denver.page.getByRole('article').locator('.badge')).toHaveText(['In force']);
  await expect(denver.page.getByRole('region', { name: 'Approvals' })).toContainText('Published without approval');
  await expect(denver.page.getByText('awaits approval')).toBeHidden();
  await denver.go('policies');
  await expect(denver.page.getByRole('row', { name: 'BOTH' }).locator('.badge')).toHaveText(['In force']);
  await author.go('today');
  await page.getByRole('article').filter({ hasText: 'discarded your proposed change' }).getByRole('link').click();
  await page.locator('article .rejection').first().waitFor();
  await look(page, 'policy-discarded', true);
  await author.button('Revise').click();
  await submit();
  await author.go('policies/BOTH');
  await author.button('Revise: Amendment of Apr 1, 2080').click();
  await submit();
  await approve('BOTH');
  expect([await termsOn('BOTH', '2080-04-01'), await termsOn('BOTH', '2080-06-01')].map(({ payload }) => payload.description)).toEqual([text('0.20', 'first'), text('0.20', 'twice')]);
});

test('an earlier amendment carries its text and documents into a later one, and its removal takes them out', async () => {
  const { page } = author;
  const upload = async (name: string, data: string) => (await denver.api.post(`/v1/documents?name=${name}`, { data: Buffer.from(data) })).json();
  const [form, annex] = [await upload('form.txt', 'Old'), await upload('annex.txt', 'Annex')];
  const march = { description: withLimits({ 2: 70 }), 'fasti:documents': [form, annex] };
  await publish('CARRY', { 'fasti:documents': [form], 'fasti:amendments': { '2080-03-01': march } });
  const inMarch = async () => (await termsOn('CARRY', '2080-03-01')).payload;

  await amend('2080-01-15', { 1: 180 });
  await Promise.all([page.waitForResponse(/v1\/documents/), page.getByLabel('Attach file').setInputFiles({ name: 'form.txt', mimeType: 'text/plain', buffer: Buffer.from('New form') })]);
  await submit();
  await approve('CARRY');
  await expect.poll(inMarch).toMatchObject({ description: withLimits({ 1: 180, 2: 70 }), 'fasti:documents': [{ name: 'form.txt', size: 8 }, annex] });

  await page.getByLabel('Terms on').fill('2080-01-15');
  await author.more('Remove amendment…');
  await author.choose('Remove amendment');
  await expect(page.locator('div.changes')).toBeVisible();
  await approve('CARRY');
  await expect.poll(inMarch).toMatchObject(march);
});

test('a later amendment keeps its own text through edits of a pending one, with a warning', async () => {
  const { page } = author;
  const text = (how: string, meals: string, end = '') => `Book ${how}.\n\nFly coach.\n\n${meals}\n\nKeep receipts.${end}`;
  const march = (how: string) => text(how, 'Meals: $80.', '\n\nPrefer rail.');
  await publish('KEEP', { description: text('early', 'Meals: $50.'), 'fasti:amendments': { '2080-03-01': { description: march('early') } } });
  await author.button('Change').click();
  await page.getByLabel('Text', { exact: true }).fill(text('late', 'Meals: $80.', '\n\nNo alcohol.'));
  await page.getByLabel('Changes apply from').fill('2080-02-01');
  await submit();
  expect((await denver.get('/v1/events/policy-KEEP'))['fasti:policy'].amendments['2080-03-01'].description).toContain('No alcohol.');
  await author.button('Edit').click();
  await page.getByLabel('Text', { exact: true }).fill(text('online', 'Meals: $60.'));
  await submitDespite('Mar 1, 2080');
  await approve('KEEP');
  expect((await termsOn('KEEP', '2080-03-01')).payload.description).toBe(march('online'));

  await page.getByLabel('Terms on').fill('2080-02-01');
  await author.more('Remove amendment…');
  await author.choose('Remove amendment');
  await expect(page.locator('div.changes')).toBeVisible();
  await openReview('KEEP');
  await core.post('/v1/policies/KEEP/reject', { reason: 'Not yet' });
  await author.button('Revise').click();
  await expect(page.getByRole('dialog')).toContainText(/Feb 1, 2080.*Remove amendment/s);
});

test('an amendment keeps its due date when its day changes', async () => {
  await publish('DUE', { 'fasti:implement_by': '2079-01-01', 'fasti:amendments': { '2080-03-01': { description: withLimits({ 2: 70 }), 'fasti:implement_by': '2080-03-15' } } });
  await amend('2080-04-01', { 1: 60 });
  await author.page.getByLabel('Sign-off due').fill('2080-04-15');
  await author.page.getByLabel('Changes apply from').fill('2080-02-01');
  await expect(author.page.getByText('Only your edits')).toBeVisible();
  await submit();
  await approve('DUE');
  expect((await termsOn('DUE', '2080-02-01')).payload).toMatchObject({ description: withLimits({ 1: 60 }), 'fasti:implement_by': '2080-04-15' });
});

test('a new policy’s input outlasts a reload until it is saved', async () => {
  const { page } = author;
  await author.go('policies');
  await author.button('New policy').click();
  for (const [label, value] of Object.entries({ Number: 'TYPED', Title: 'Typed', 'Effective date': '2080-01-01' })) await page.getByRole('dialog').getByLabel(label).fill(value);
  await page.reload();
  await expect(page.getByText('unsaved policy')).toBeVisible();
  await author.button('New policy').click();
  await author.button('Save draft').click();
  await author.button('Edit').waitFor();
  await page.reload();
  await author.go('policies');
  await author.button('New policy').click();
  await expect(page.getByLabel('Number')).toHaveValue('');
});

test('a correction of the original terms adds no amendment, and follows an earlier first day', async () => {
  const { page } = author;
  await publish('FIRST', { 'fasti:amendments': { '2021-01-01': { description: withLimits({ 2: 70 }) } } });
  await page.getByLabel('Terms on').fill('2020-06-01');
  await author.button('Change').click();
  await setLimits(author, { 1: 51 });
  await author.asCorrection();
  await Promise.all([page.waitForResponse(/v1\/documents/), page.getByLabel('Attach file').setInputFiles({ name: 'form.txt', mimeType: 'text/plain', buffer: Buffer.from('Form') })]);
  await submit();
  await expect(author.notice('overrides')).toBeHidden();
  expect((await termsOn('FIRST', '2020-06-01')).payload.description, 'the correction awaits approval').toBe(TEXT);
  await approve('FIRST');

  await page.getByLabel('Terms on').fill('2020-06-01');
  await author.button('Change').click();
  await page.getByLabel('Effective date').fill('2019-01-01');
  await submit();
  await approve('FIRST');
  const { payload, timeline } = await termsOn('FIRST', '2019-06-01');
  expect(payload).toMatchObject({ description: withLimits({ 1: 51 }), 'fasti:documents': [{ name: 'form.txt' }] });
  expect(timeline).toMatchObject([{ from: '2019-01-01' }, { from: '2021-01-01' }]);
  expect((await termsOn('FIRST', '2021-01-01')).payload.description).toBe(withLimits({ 1: 51, 2: 70 }));
});

test('an amendment cannot remove an inline document from earlier days', async () => {
  await publish('INLINE');
  await denver.patch('policy-INLINE', { links: { old: { title: 'old.txt', href: 'data:text/plain;base64,T2xk' } } });
  await author.button('old.txt (1 kB)').first().waitFor();
  await amend('2080-01-01', { 1: 60 });
  await author.button('Remove: old.txt').click();
  await author.button('Save and request approval').click();
  await expect(author.page.getByRole('alert')).toContainText('“old.txt” belongs to all periods');
  expect(await denver.get('/v1/policies/INLINE')).toMatchObject({ changed: false, content: { links: { old: { title: 'old.txt' } } } });
});
