// The conflict card in each view, the order of decisions, and the form's merges.

import { expect, test, type Locator } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

let core: Office, denver: Office;

test.beforeEach(async ({ browser }) => {
  [core, denver] = [await Office.open(browser, nodes()[0]!, { timezoneId: 'America/New_York' }), await Office.open(browser, nodes()[1]!)];
});
test.afterEach(async () => {
  await core.cut();
  await Promise.all([core.close(), denver.close()]);
});

const SYNCED = { timeout: 40_000 };
const [FEBRUARY, MARCH] = ['2080-02-01', '2080-03-01'];
const rates = (meals: number, cents = 60, lodging = 190) => `# Rates\n\nMeals are paid up to $${meals} a day. Mileage is ${cents} cents. Lodging is paid up to $${lodging} a night.\n\n# Claims\n\nKeep each receipt.`;

const publish = (policy_id: string, fields = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: '2020-01-01', description: rates(50), ...fields } });
const update = (office: Office, policy_id: string, fields: object) => office.post('/v1/publish', { type: 'policy_update', payload: { policy_id, ...fields } });
const amend = (office: Office, id: string, day: string, description: string) => update(office, id, { 'fasti:from': day, description, 'fasti:review': 'proposal' });
const textOf = async (id: string, day?: string) => core.get(`/v1/events/policy-${id}`).then((event) => (day ? event['fasti:policy'].amendments[day] : event).description);
const results = (card: Locator) => card.locator('.result');
const keep = (card: Locator, name: string) => card.getByRole('group', { name }).getByRole('button').click();

/** Makes the edits while the offices are disconnected. */
async function apart(edit: () => Promise<unknown>) {
  const digest = async (office: Office) => (await office.get('/v1/status')).frontier as string;
  const synced = () => expect.poll(async () => (await digest(core)) === (await digest(denver)), SYNCED).toBe(true);
  await synced();
  await core.cut(denver);
  await edit();
  await core.cut();
  await synced();
}

test('times are in each reader’s zone, except all-day and floating ones', async () => {
  const events = { Zoned: { timeZone: 'America/New_York' }, Floating: {}, Retreat: { start: '2080-01-10T00:00:00', duration: 'P2D', showWithoutTime: true } };
  for (const [uid, fields] of Object.entries(events)) await core.post('/v1/events', { '@type': 'Event', uid, title: uid, start: '2080-01-10T09:00:00', duration: 'PT1H', ...fields });
  await apart(async () => {
    for (const [office, number] of [[core, 15], [denver, 16]] as const) {
      for (const uid of Object.keys(events)) await office.patch(uid, { start: uid === 'Retreat' ? `2080-01-${number}T00:00:00` : `2080-01-10T${number}:00:00` });
    }
  });
  for (const [office, zoned] of [[core, [/4:00.–.5:00.PM EST/, /3:00.–.4:00.PM EST/]], [denver, [/2:00.–.3:00.PM MST/, /1:00.–.2:00.PM MST/]]] as const) {
    await office.logIn();
    await office.go('today');
    await expect(results(office.conflict('Zoned'))).toHaveText([...zoned]);
    await expect(results(office.conflict('Floating'))).toHaveText([/4:00.–.5:00.PM\s*$/, /3:00.–.4:00.PM\s*$/]);
    await expect(results(office.conflict('Retreat'))).toHaveText([/Jan 16.*Jan 17, 2080, All day/, /Jan 15.*Jan 16, 2080, All day/]);
    await look(office.page, `conflict-times-${office.node.name}`);
  }
  for (const uid of Object.keys(events)) {
    await keep(denver.conflict(uid), 'Core');
    await expect(denver.conflict(uid)).toBeHidden();
  }
  await expect(denver.page.getByRole('heading', { name: 'Needs your attention' })).toBeFocused();
  await denver.calendar('Day', '2080-01-10');
  await expect(denver.event('Zoned')).toHaveAccessibleName(/1:00 – 2:00.PM/);
});

test('each kind of value reads the same in every view, and each choice gives the value that it shows @slow', async () => {
  test.slow();
  const meeting = (time: string) => ({ time, timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO' });
  /** The label, the field, the values at first, at Core and at Denver, and how the last two read. */
  const cases: [string, string, unknown[], string[]][] = [
    ['Budget', 'budget', [0, 1, 2], ['1', '2']],
    ['Owner', 'owner', ['Parks', '<b>Legal</b>', null], ['<b>Legal</b>', 'none']],
    ['Tiers', 'tiers', [[1], [1, 2], [1, 3]], ['1, 2', '1, 3']],
    ['Limits › Meals', 'limits', [{ meals: 1 }, { meals: 5 }, { meals: 6 }], ['5', '6']],
    ['Deadline: Audit', 'fasti:deadlines', [{ Audit: '2080-04-01' }, { Audit: '2080-04-02' }, { Audit: '2080-04-03' }], ['Apr 2, 2080', 'Apr 3, 2080']],
    ['Recurring meeting', 'fasti:meeting', ['08:00', '09:00', '10:00'].map(meeting), ['9 to 10 AM Mountain Time Your time: 11:00', '10 to 11 AM Mountain Time Your time: 12:00']],
    ['Dates', 'start_date', ['2020-01-01', '2020-02-01', '2020-03-01'], ['Feb 1, 2020', 'Mar 1, 2020']],
    ['Text', 'description', [rates(50), rates(60), rates(70)], ['$60', '$70']],
  ];
  const originals = ['0', 'Parks', '1', '1', 'Apr 1, 2080', '8 to 9 AM Mountain Time', 'Jan 1, 2020', '$50'];
  const fieldsOf = (index: number) => Object.fromEntries(cases.map(([, field, values]) => [field, values[index]]));
  const names = ['Core', 'Denver'];
  for (const id of names) await publish(id, fieldsOf(0));
  await apart(async () => {
    for (const id of names) for (const [side, office] of [core, denver].entries()) await update(office, id, fieldsOf(side + 1));
  });
  await core.logIn();
  for (const [side, id] of names.entries()) {
    const cardOf = (label: string) => core.conflict(`“${id}”`).filter({ has: core.page.locator('.label').getByText(label, { exact: true }) });
    for (const view of side === 0 ? ['today', `network/policy-${id}`, `policies/${id}`] : [`network/policy-${id}`]) {
      await core.go(view);
      for (const [label, , , texts] of cases) await expect(results(cardOf(label).getByRole('group', { name: id })), label).toContainText(texts[side]!);
      for (const [index, [label]] of cases.entries()) {
        await cardOf(label).scrollIntoViewIfNeeded();
        await expect.soft(cardOf(label).locator('.earlier'), label).toContainText(originals[index]!);
      }
      await expect(core.conflict(`“${id}”`).getByRole('group', { name: 'Denver' }).getByText('Current')).toHaveCount(cases.length);
      if (side === 0) await look(core.page, `conflict-values-${view}`, view.startsWith('network'));
    }
    for (const [label] of cases) {
      await keep(cardOf(label), id);
      await core.acceptWarnings(core.notice('Resolved for all offices.'));
      await core.dismiss('Resolved for all offices.');
      await expect(cardOf(label)).toBeHidden();
    }
    expect({ owner: null, ...(await core.get(`/v1/policies/${id}/terms`)).payload }).toMatchObject(fieldsOf(side + 1));
  }
});

test('an approver approves a side in the review, but not after an unseen edit @slow', async () => {
  await publish('CHOSEN');
  await core.approve('CHOSEN');
  const [dana, paul] = [await denver.user('Dana'), await core.user('Paul', 'approver')];
  await apart(async () => {
    await dana.go('policies/CHOSEN');
    await change(dana, rates(60));
    await submit(dana);
    await update(core, 'CHOSEN', { description: rates(70) });
  });
  await paul.review('CHOSEN');
  const card = paul.conflict('CHOSEN');
  await expect(card.locator('mark')).toHaveText(['70', '60']);
  await expect(card).not.toContainText('someone else must approve');
  await expect(paul.button('Approve')).toBeHidden();
  await expect(paul.page.getByText('Effects of an approval')).toBeHidden();
  await look(paul.page, 'conflict-review', true);

  // Another passage changes after the click. The approval must neither undo nor adopt that.
  await paul.page.route(/approve\?.*dry_run/, async (route) => {
    const response = await route.fetch();
    await update(core, 'CHOSEN', { description: rates(70, 65) });
    await route.fulfill({ response });
  }, { times: 1 });
  await keep(card, 'Dana (Denver)');
  await expect(paul.page.locator('.notices')).toContainText('This was just updated');
  await expect(card).toContainText('65 cents');
  await paul.button('I’ve reviewed the update').click();
  await keep(card, 'Dana (Denver)');
  await expect(paul.page.getByRole('dialog').locator('ins')).toHaveText(['60', '65']);
  await paul.choose('Approve this version');
  await expect(paul.page.getByRole('heading', { name: 'Approved' })).toBeFocused();
  expect((await core.get('/v1/policies/CHOSEN/terms')).payload.description).toBe(rates(60, 65));
  await Promise.all([dana.close(), paul.close()]);
});

test('a blocked review says what to decide first, and its card settles the block @slow', async () => {
  await publish('ORDER');
  await core.approve('ORDER');
  await amend(core, 'ORDER', FEBRUARY, rates(60));
  await amend(core, 'ORDER', MARCH, rates(60, 70));
  const lee = await core.user('Lee', 'approver');
  await lee.review('ORDER');
  const march = lee.page.getByRole('group', { name: /Mar 1, 2080/ });
  await expect(march).toContainText('First approve or reject: Amendment of Feb 1, 2080.');
  await expect(march.getByRole('button')).toHaveText(['Reject this change…']);
  await look(lee.page, 'review-order');

  await amend(core, 'ORDER', MARCH, rates(65, 70));
  await core.post('/v1/policies/ORDER/reject', { reason: 'Too much', only: [FEBRUARY] });
  const card = lee.conflict('rejected or removed');
  await expect(card.locator('mark')).toHaveText(['65', '50']);
  await expect(lee.page.getByRole('region', { name: 'Decision' })).toContainText('First resolve the conflict at the top of this page: Text · Amendment of Mar 1, 2080');
  await look(lee.page, 'review-blocked');
  await card.getByRole('group').filter({ hasText: 'Use the wording without that change' }).getByRole('button').click();
  await lee.choose('Approve this version');
  await expect(lee.page.getByRole('heading', { name: 'Approved' })).toBeFocused();
  expect((await core.get(`/v1/policies/ORDER/terms?on=${MARCH}`)).payload.description).toBe(rates(50, 70));
  await lee.close();
});

test('an offline author’s amendments show the rejection, and the result of applying both changes @slow', async () => {
  for (const id of ['SAME', 'LATER']) {
    await publish(id);
    await amend(core, id, FEBRUARY, rates(60));
  }
  await apart(async () => {
    for (const [id, day] of [['SAME', FEBRUARY], ['LATER', MARCH]] as const) {
      await core.post(`/v1/policies/${id}/reject`, { reason: 'Too much' });
      await amend(denver, id, day, rates(60, 70));
    }
  });
  const kim = await core.user('Kim', 'approver');
  await kim.review('SAME');
  await expect(kim.conflict('was rejected while someone else was editing it').first()).toContainText('Approve this version');
  await expect(kim.conflict('SAME').getByRole('group', { name: 'Core' })).toContainText(/Rejected by Core.*\$50/s);
  await expect(kim.button('Approve')).toBeHidden();
  await look(kim.page, 'review-rejected');
  await kim.go('policies/LATER');
  await expect(kim.conflict('LATER').getByRole('group').filter({ hasText: 'Apply both changes' })).toContainText(/\$50.*70 cents/s);
  await look(kim.page, 'conflict-both');
  await kim.conflict('LATER').getByRole('group').filter({ hasText: 'Apply both changes' }).getByRole('button').click();
  await kim.acceptWarnings(kim.notice('You approved'));
  await expect.poll(() => textOf('LATER', MARCH)).toBe(rates(50, 70));
  await kim.close();
});

test('a pending change has its card in every view, and is approved only in its review', async () => {
  await publish('PENDING', { budget: 1 });
  await update(core, 'PENDING', { budget: 2, 'fasti:review': 'proposal' });
  await amend(core, 'PENDING', FEBRUARY, rates(60));
  const ida = await core.user('Ida', 'approver');
  const card = ida.page.locator('.pending-change[aria-label=PENDING]');
  for (const view of ['today', 'network/policy-PENDING', 'policies/PENDING']) {
    await ida.go(view);
    await card.scrollIntoViewIfNeeded();
    await expect(card.locator('.term')).toHaveText([/Budget/, /Text.*Feb 1, 2080/]);
    await expect(card.locator('del, ins')).toHaveText(['1', '2', '50', '60']);
    await expect(card).not.toContainText('Keep each receipt');
    await expect(card.locator('.alternative')).toHaveCount(0);
    await expect(card.getByRole('button')).toHaveCount(0);
  }
  await ida.review('PENDING');
  await ida.approveShown();
  await ida.close();
});

test('a dispute has its card in every view, and each choice gives the terms that it shows @slow', async () => {
  test.slow();
  expect((await core.api.patch(`/v1/members/${denver.node.office}`, { data: { approver: true } })).ok()).toBe(true);
  const ids = ['EAST', 'WEST', 'BOTH', 'NONE'];
  const clashing = ['ALIGNED', 'CROSSED'];
  for (const id of [...ids, ...clashing]) {
    await publish(id);
    await core.approve(id);
  }
  await apart(async () => {
    for (const id of ids) {
      await update(core, id, { description: rates(60) });
      await core.approve(id);
      await update(denver, id, { description: rates(50, 70) });
      await (id === 'NONE' ? denver.post('/v1/policies/NONE/revoke', {}) : denver.approve(id));
    }
    for (const id of clashing) {
      await update(core, id, { description: rates(60) });
      await update(denver, id, { description: rates(70) });
      for (const office of id === 'ALIGNED' ? [core, denver] : [denver, core]) await office.approve(id);
    }
  });
  const uma = await core.user('Uma', 'approver');
  const termsOf = (id: string) => core.get(`/v1/policies/${id}/terms`);
  const current = (await termsOf('EAST')).payload.description === rates(60) ? '(Core)' : '(Denver)';
  for (const view of ['today', 'network/policy-EAST', 'policies/EAST', 'policies/EAST/review']) {
    await uma.go(view);
    const card = uma.conflict('EAST');
    await card.scrollIntoViewIfNeeded();
    for (const [hasText, marks] of [['(Core)', ['60', '60']], ['(Denver)', ['50', '70']], ['All edits combined', ['60', '70']]] as const) {
      await expect(card.getByRole('group').filter({ hasText }).locator('mark')).toHaveText([...marks]);
    }
    await expect(card.getByRole('group', { name: current })).toContainText('Current');
    await look(uma.page, `dispute-${view}`, view === 'policies/EAST');
  }
  for (const [id, name, button] of [['EAST', '(Core)', 'Keep this version'], ['WEST', '(Denver)', 'Keep this version'], ['NONE', 'Denver', 'Revoke policy']] as const) {
    await uma.go(`policies/${id}`);
    await keep(uma.conflict(id), name);
    await uma.choose(button);
    await expect(uma.conflict(id)).toBeHidden();
  }
  // The later edit is the working copy, and the later approval is of the same edit or of the other.
  for (const id of clashing) {
    await uma.go(`policies/${id}`);
    const [rate] = /\$\d+/.exec((await termsOf(id)).payload.description)!;
    await expect(uma.conflict(`“${id}” has conflicting approvals`).getByRole('group').filter({ hasText: 'Current' })).toContainText(rate);
    await expect(uma.page.locator('.prose')).toContainText(rate);
  }
  await uma.review('BOTH');
  await uma.approveShown();
  expect(await Promise.all(ids.map(termsOf))).toMatchObject([...[rates(60), rates(50, 70), rates(60, 70)].map((description) => ({ payload: { description } })), { standing: 'cancelled' }]);
  await uma.close();
});

test('a deleted event names the office that deleted it @slow', async () => {
  await core.post('/v1/events', { '@type': 'Event', uid: 'gone', title: 'Picnic', start: '2080-01-10T09:00:00' });
  await apart(async () => {
    await core.api.delete('/v1/events/gone');
    await denver.patch('gone', { title: 'Picnic lunch' });
  });
  await denver.logIn();
  await denver.go('today');
  const card = denver.conflict('Picnic');
  await expect(card.getByRole('group', { name: 'Core' }).getByRole('button')).toHaveText('Keep it canceled');
  await look(denver.page, 'conflict-deleted');
  await card.getByRole('link', { name: 'View' }).click();
  await expect(denver.panel).toContainText('This event was deleted by Core');
});

async function change(author: Office, text: string) {
  await author.button('Change').click();
  await author.page.getByLabel('Text', { exact: true }).fill(text);
  await author.asCorrection();
}

async function submit(author: Office) {
  await author.button('Save and request approval').click();
  await author.acceptWarnings(author.page.locator('div.changes'));
}

test('the form merges sentences, additions, lists and members, as disconnected offices do', async () => {
  await publish('FORM', { sports: ['Golf'], limits: { meals: 1, fares: 1 } });
  await core.logIn();
  await core.go('policies/FORM');
  await change(core, `${rates(60)}\n\nPrefer rail.`);
  await core.page.getByLabel('sports').fill('["Golf", "Polo"]');
  await core.page.getByLabel('limits').fill('{"meals": 2, "fares": 1}');
  await update(core, 'FORM', { description: `${rates(50, 60, 200)}\n\nAlcohol is never paid.`, sports: ['Chess', 'Golf'], limits: { fares: 3 } });
  await submit(core);
  const { description, 'fasti:policy': { payload } } = await core.get('/v1/events/policy-FORM');
  expect(description.split('\n\n').sort()).toEqual([...rates(60, 60, 200).split('\n\n'), 'Prefer rail.', 'Alcohol is never paid.'].sort());
  expect(payload).toMatchObject({ sports: ['Chess', 'Golf', 'Polo'], limits: { meals: 2, fares: 3 } });
});

test('a save drops a rejected sentence, and Revise shows a clash and keeps the typed text @slow', async () => {
  const { page } = core;
  await publish('TYPED', { 'fasti:amendments': { [MARCH]: { description: rates(50, 60, 200) } } });
  await update(core, 'TYPED', { description: rates(60), 'fasti:review': 'proposal' });
  await core.logIn();
  await core.go('policies/TYPED');
  await change(core, rates(60, 70));
  await core.post('/v1/policies/TYPED/reject', { reason: 'Too much' });
  await submit(core);
  expect([await textOf('TYPED'), await textOf('TYPED', MARCH)]).toEqual([rates(50, 70), rates(50, 70, 200)]);

  await update(core, 'TYPED', { description: rates(55, 70), 'fasti:review': 'proposal' });
  await core.go('policies/TYPED');
  await page.reload();
  await core.button('Revise: As first issued').click();
  const [text, typed] = [page.getByRole('textbox', { name: 'Text', exact: true }), `${rates(58)}\n\nPrefer rail.`];
  await text.fill(typed);
  await page.route('**/v1/merge', (route) => route.abort(), { times: 1 });
  await core.button('Save and request approval').click();
  await expect(page.getByText('Can’t connect to Fasti')).toBeVisible();
  await page.reload();
  await core.button('Save and request approval').click();
  await expect(page.locator('.clash mark')).toHaveText(['58', '55']);
  await expect(page.getByRole('group', { name: 'Saved version' })).toContainText('Last changed by Core');
  await expect(text).toHaveValue(typed);
  await look(page, 'form-clash');
  await page.getByLabel('Keep mine').check();
  await submit(core);
  expect(await textOf('TYPED')).toBe(`${rates(58, 70)}\n\nPrefer rail.`);
});

test('saving an event says that its conflict stays open', async () => {
  await core.post('/v1/events', { '@type': 'Event', uid: 'picnic', title: 'Picnic', start: '2080-01-20T09:00:00', duration: 'PT1H' });
  await apart(async () => {
    await denver.patch('picnic', { title: 'Picnic at noon' });
    await core.patch('picnic', { title: 'Picnic at the lake' });
  });
  await core.logIn();
  await core.calendar('Day', '2080-01-20');
  await core.edit(core.event('Picnic at'));
  await core.enter('Title', 'Barbecue');
  await expect(core.page.getByText('The conflict in "Title" stays open')).toBeVisible();
  await core.go('today');
  await expect(results(core.conflict('Barbecue'))).toHaveCount(3);
});

// This removes Denver, so it must be the last test.
test('a closed office still counts in a version’s totals @slow', async () => {
  await publish('CLOSED');
  await core.logIn();
  await core.go('report/now/CLOSED');
  await apart(() => denver.post('/v1/policies/CLOSED/sign-off', {}));
  const totals = core.page.locator('.evidence tfoot td');
  await expect(totals).toHaveText(['2 of 2', '0', '1 of 2']);
  await core.api.delete(`/v1/members/${denver.node.office}`);
  await expect(core.page.locator('.evidence')).toContainText(/former member/i);
  await expect(totals).toHaveText(['2 of 2', '0', '1 of 2']);
});
