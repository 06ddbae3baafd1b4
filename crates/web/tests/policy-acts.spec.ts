// Each act on a policy is one request. A colleague's change just before it stops it, and a lost connection cannot leave half of it.

import { expect, test, type Route } from '@playwright/test';
import { look } from './look';
import { Office, dayFromToday, event, nodes } from './office';

const STALE = 'This was just updated';
const MONDAY = '2080-01-08';
const stay = (from: string, end: string) => ({ 'fasti:amendments': { [from]: { 'fasti:suspended': true }, [end]: { 'fasti:suspended': false } } });

let core: Office;
let ana: Office;
let ben: Office;

test.beforeAll(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  for (const name of ['Ana', 'Ben']) await core.api.delete(`/v1/users/${name}`);
  ana = await core.user('Ana');
  ben = await core.user('Ben', 'approver');
});
test.afterAll(() => Promise.all([core, ana, ben].map((office) => office.close())));

const read = (id: string) => core.get(`/v1/policies/${id}`);
const historyOf = async (id: string) => (await core.get(`/v1/events/policy-${id}/history`)).edits;
const standingsOf = async (id: string) => (await read(id)).terms.timeline.map(({ from, standing }: { from: string; standing: string }) => `${from} ${standing}`);
const textField = ({ page }: Office) => page.getByLabel('Text', { exact: true });

async function adopt(policy_id: string, start_date = '2020-01-01') {
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date, description: 'Park in lot A.' } });
  await core.approve(policy_id);
  await core.api.delete('/v1/users/Ann');
}

/** Saves with the user's session. */
async function save({ page }: Office, id: string, body: object, headers: Record<string, string> = {}) {
  const init = { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(body) };
  const problem = await page.evaluate(async ({ id, init }) => fetch(`/v1/policies/${id}/save`, init).then((response) => (response.ok ? '' : response.text())), { id, init });
  expect(problem).toBe('');
}

const propose = (user: Office, id: string, terms: object) => save(user, id, { terms, then: 'propose' });
const draft = (id: string, then?: string) => save(ana, id, { terms: { title: id, start_date: '2020-01-01', 'fasti:review': 'draft' }, then }, { 'if-none-match': '*' });

async function requestChange(id: string) {
  await adopt(id);
  await propose(ana, id, { description: 'Park in lot Bee.' });
}

async function adoptMeeting(policy_id: string) {
  const meeting = { time: '09:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO' };
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: '2080-01-01', 'fasti:meeting': meeting } });
  await core.approve(policy_id);
}

async function openMeeting(id: string, user: Office) {
  await user.calendar('List', MONDAY);
  // Another meeting can name the policy too, because they overlap.
  await user.event(id).getByText(id, { exact: true }).first().click();
}

const undoButton = (id: string, { page }: Office) => page.getByRole('article', { name: id, exact: true }).getByRole('button', { name: 'Undo' });

interface Act {
  user: () => Office;
  prepare: (id: string) => Promise<unknown>;
  take: (id: string, user: Office) => Promise<unknown>;
  /** The policy after the whole act. */
  result: object;
}

const ACTS: Record<string, Act> = {
  'a correction of the original terms': {
    user: () => ana,
    prepare: async (id) => (await adopt(id), await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: id, 'fasti:from': '2021-01-01', fee: 2 } }), core.approve(id)),
    async take(id, user) {
      await user.go(`policies/${id}/2020-06-01`);
      await user.button('Change').click();
      await user.asCorrection();
      await textField(user).fill('Park in lot B.');
      await user.button('Save and request approval').click();
    },
    result: { proposed: [{ content: { description: 'Park in lot B.' } }] },
  },
  'sending back a correction': {
    user: () => ben,
    prepare: requestChange,
    async take(id, user) {
      await user.review(id);
      await user.button('Correct and send back…').click();
      await textField(user).fill('Park in lot B.');
      await user.button('Save and send back').click();
    },
    result: { changed: false, rejected: [{ content: { description: 'Park in lot B.' } }] },
  },
  'a stay with its last day': {
    user: () => ben,
    prepare: adopt,
    async take(id, user) {
      await user.go(`policies/${id}`);
      await user.more('Suspend…');
      await user.page.getByLabel('From', { exact: true }).fill('2080-03-01');
      await user.page.getByLabel('Last day').fill('2080-03-31');
      await user.choose('Save and request approval');
    },
    result: { proposed: [{ content: { 'fasti:policy': { amendments: stay('2080-03-01', '2080-04-01')['fasti:amendments'] } } }] },
  },
  'withdrawing a change': {
    user: () => ana,
    prepare: requestChange,
    take: async (id, user) => (await user.review(id), await user.button('Withdraw').click(), user.choose('Withdraw')),
    result: { content: { description: 'Park in lot A.' } },
  },
  'retracting a proposal': {
    user: () => ana,
    prepare: (id) => draft(id, 'propose'),
    take: async (id, user) => (await user.review(id), await user.button('Withdraw').click(), user.choose('Withdraw')),
    result: { proposed: [] },
  },
  'discarding a draft': {
    user: () => ana,
    prepare: (id) => draft(id),
    take: async (id, user) => (await user.go(`policies/${id}`), user.more('Discard draft')),
    result: { content: { status: 'cancelled' } },
  },
  'taking over': {
    user: () => ana,
    prepare: async (id) => (await draft(id, 'propose'), save(ben, id, { terms: { fee: 2 }, then: 'send_back', reason: 'Add a fee' })),
    take: async (id, user) => (await user.go(`policies/${id}`), await user.button('Take over and request approval…').click(), user.choose('Take over and request approval')),
    result: { stage: 'proposed' },
  },
  'skipping a meeting': {
    user: () => ana,
    prepare: adoptMeeting,
    take: async (id, user) => (await openMeeting(id, user), user.choose('Skip this date')),
    result: { content: { 'fasti:policy': { meetings: [{ except: [MONDAY] }] } } },
  },
  'undoing a colleague’s discard': {
    user: () => ana,
    prepare: async (id) => (await requestChange(id), core.post(`/v1/policies/${id}/discard`, { all: true })),
    take: async (id, user) => (await user.go('today'), undoButton(id, user).click()),
    result: { content: { description: 'Park in lot Bee.' } },
  },
  revoking: {
    user: () => ben,
    prepare: adopt,
    take: async (id, user) => (await user.go(`policies/${id}`), await user.more('Revoke policy…'), user.choose('Revoke policy')),
    result: { stage: 'revoked' },
  },
};

/** Handles the user's real writes until the page is reset. */
const onWrite = ({ page }: Office, handle: (route: Route) => Promise<unknown>) =>
  page.route('**/v1/**', (route) => (route.request().method() === 'GET' || route.request().url().includes('dry_run') ? route.fallback() : handle(route)));

test.afterEach(async () => {
  for (const { page } of [ana, ben]) {
    await page.unrouteAll({ behavior: 'wait' });
    await page.evaluate(() => (location.hash = '#/today'));
    await page.reload();
  }
});

for (const [index, [name, { user, prepare, take, result }]] of Object.entries(ACTS).entries()) {
  test(`${name} is refused after a colleague’s proposal`, { tag: '@slow' }, async () => {
    const id = `LATE${index}`;
    await prepare(id);
    let history: unknown;
    await onWrite(user(), async (route) => {
      // This changes no term, and so leaves the ETag as it is.
      await core.post(`/v1/policies/${id}/propose`, {});
      history = await historyOf(id);
      await route.continue();
    });

    await take(id, user());
    await expect(user().page.getByText(STALE).first()).toBeVisible();
    expect(await historyOf(id)).toEqual(history);
  });

  test(`${name} is whole if the connection fails after one request`, { tag: '@slow' }, async () => {
    const id = `CUT${index}`;
    await prepare(id);
    let writes = 0;
    await onWrite(user(), async (route) => {
      if (++writes === 1) await route.fetch();
      await route.abort();
    });

    await take(id, user());
    await expect.poll(() => read(id)).toMatchObject(result);
    expect(writes).toBe(1);
  });
}

test('a meeting is neither skipped nor moved after a colleague has moved that date', { tag: '@slow' }, async () => {
  await adoptMeeting('MOVED');
  await openMeeting('MOVED', ana);
  const { events } = await core.get(`/v1/events?expand=true&from=${MONDAY}&to=2080-01-09`);
  const { uid } = events.find(({ event }: { event: Record<string, { policy: string }> }) => event['fasti:partOf']?.policy === 'MOVED');
  await core.post(`/v1/events/${uid}/edit`, { recurrence_id: `${MONDAY}T09:00:00`, patch: { start: '2080-01-09T14:00:00' } });
  await core.approve('MOVED');
  const history = await historyOf('MOVED');

  const dialog = ana.page.getByRole('dialog');
  await dialog.getByLabel('Start time').fill('11:00');
  for (const act of ['Skip this date', 'Move meeting']) {
    await ana.choose(act);
    await expect(dialog.getByRole('alert')).toContainText(STALE);
  }
  expect(await historyOf('MOVED')).toEqual(history);
});

test('undoing a discard restores no later one that its user has not seen', { tag: '@slow' }, async () => {
  await requestChange('TWICE');
  await core.post('/v1/policies/TWICE/discard', { all: true });
  await ana.go('today');
  await undoButton('TWICE', ana).waitFor();
  // The click's first request waits, as on a slow line.
  const discardAgain = async (route: Route) => {
    await save(ana, 'TWICE', { terms: { description: 'Park in lot C.' }, then: 'propose' });
    await core.post('/v1/policies/TWICE/discard', { all: true });
    await route.continue();
  };
  await ana.page.route('**/v1/policies/TWICE{,/reinstate}', discardAgain, { times: 1 });

  await undoButton('TWICE', ana).click();
  await expect(ana.page.getByText(STALE).first()).toBeVisible();
  expect(await read('TWICE')).toMatchObject({ changed: false });
});

test('a card leads to the form of a policy that names the taken room', { tag: '@slow' }, async () => {
  await core.post('/v1/resources', { name: 'Hall' });
  const annex = await core.post('/v1/resources', { name: 'Annex' });
  await core.post('/v1/bookings', { resource: 'Hall', event: event('Choir', 8, '13:00') });
  const meeting = { time: '13:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=DAILY', room: 'Hall' };
  const payload = { policy_id: 'DRILL', title: 'Drill', start_date: dayFromToday(7), end_date: dayFromToday(9), 'fasti:meeting': meeting };
  await core.post('/v1/publish?confirm=true', { type: 'policy_start', payload });
  await core.logIn();
  await core.go('today');

  await core.conflict('Drill').getByRole('link', { name: 'Change room…' }).click();
  const room = core.page.getByLabel('Room', { exact: true });
  await expect(room).toBeFocused();
  await expect(room).toBeInViewport();
  await look(core.page, 'policy-room');
  await room.selectOption(annex.id as string);
  await core.button('Save and request approval').click();
  await expect.poll(() => read('DRILL')).toMatchObject({ changed: true });
  await core.approve('DRILL');
  await expect.poll(async () => (await core.get('/v1/bookings?state=displaced')).bookings).toEqual([]);
});

test('a new policy is proposed even if the connection fails after one request', { tag: '@slow' }, async () => {
  await onWrite(ana, async (route) => (await route.fetch(), route.abort()));
  await ana.go('policies');
  await ana.button('New policy').click();
  await ana.page.getByLabel('Number').fill('WHOLE');
  await ana.page.getByLabel('Title', { exact: true }).fill('Whole');
  await ana.page.getByLabel('Effective date').fill('2080-01-01');
  await ana.choose('Save and request approval');
  await ana.page.getByRole('dialog').getByRole('alert').waitFor();
  expect(await read('WHOLE')).toMatchObject({ stage: 'proposed' });
});

test('an approval is not reverted after a colleague’s later one', { tag: '@slow' }, async () => {
  await requestChange('REVERT');
  await ben.review('REVERT');
  await ben.approveShown();
  await ben.button('Revert approval…').click();
  await ben.page.getByRole('dialog').waitFor();
  let history: unknown;
  await onWrite(ben, async (route) => {
    await propose(ana, 'REVERT', { fee: 2 });
    await core.approve('REVERT');
    history = await historyOf('REVERT');
    await route.continue();
  });

  await ben.choose('Revert approval');
  await expect(ben.page.getByText(STALE).first()).toBeVisible();
  expect(await historyOf('REVERT')).toEqual(history);
});

test('a stay is reviewed with its end, sent back with a correction, and revised', { tag: '@slow' }, async () => {
  await adopt('STAY');
  await propose(ana, 'STAY', stay('2080-03-01', '2080-04-01'));
  await ben.review('STAY');
  await expect(ben.page.locator('.difference').first()).toContainText('Mar 1, 2080 to Mar 31, 2080');
  await look(ben.page, 'stay-review', true);
  await ben.button('Correct and send back…').click();
  await expect(ben.page.getByLabel('Last day')).toHaveValue('2080-03-31');
  await ben.page.getByLabel('Last day').fill('2080-03-15');
  await look(ben.page, 'stay-correction', true);
  await ben.choose('Save and send back');
  await ben.dismiss('was sent back to its author');

  await ana.go('policies/STAY');
  await expect(ana.page.getByRole('region', { name: 'Correction by Ben' })).toContainText('Mar 16, 2080 to Mar 31, 2080');
  await look(ana.page, 'stay-sent-back', true);
  await ana.button('Revise').click();
  await expect(ana.page.getByLabel('Last day')).toHaveValue('2080-03-15');
  await ana.choose('Save and request approval');
  await ana.page.getByRole('region', { name: 'Decision' }).waitFor();

  await ben.review('STAY');
  await ben.approveShown();
  expect(await standingsOf('STAY')).toEqual(['2020-01-01 in_force', '2080-03-01 suspended', '2080-03-16 in_force']);
});

test('a stay and its end that were saved separately are one decision', { tag: '@slow' }, async () => {
  await adopt('TWICE');
  await propose(ana, 'TWICE', { 'fasti:from': '2080-03-01', 'fasti:suspended': true });
  await propose(ana, 'TWICE', { 'fasti:from': '2080-04-01', 'fasti:suspended': false });
  await ben.review('TWICE');
  await expect(ben.page.locator('.difference').first()).toContainText('Mar 1, 2080 to Mar 31, 2080');
  await expect(ben.page.getByRole('button', { name: /^(Approve|Reject)/ })).toHaveText(['Approve', 'Reject…']);
});

test('a stay outlasts the end of an earlier one', { tag: '@slow' }, async () => {
  await adopt('OVERLAP');
  await propose(ana, 'OVERLAP', stay('2080-02-01', '2080-03-10'));
  await core.approve('OVERLAP');
  await ACTS['a stay with its last day']!.take('OVERLAP', ben);
  await ben.page.getByRole('region', { name: 'Decision' }).waitFor();
  await core.approve('OVERLAP');
  expect((await standingsOf('OVERLAP')).filter((period: string) => period.endsWith('in_force'))).toEqual(['2020-01-01 in_force', '2080-04-01 in_force']);
});

test('a sent-back amendment marks the approver’s correction', { tag: '@slow' }, async () => {
  await adopt('MARKED');
  await propose(ana, 'MARKED', { 'fasti:from': '2080-01-01', description: 'Park in lot Bee. Lock your car.' });
  await ben.review('MARKED');
  await ben.button('Correct and send back…').click();
  await textField(ben).fill('Park in lot B. Lock your car.');
  await ben.button('Save and send back').click();
  await ben.dismiss('was sent back to its author');

  await ana.go('policies/MARKED');
  await expect(ana.page.getByRole('region', { name: 'Correction by Ben' }).locator('del, ins')).toHaveText([/^Bee/, /^B\.?$/]);
  await look(ana.page, 'marked-correction', true);
});

test('an abandoned form does not hide the review, and keeps its text', { tag: '@slow' }, async () => {
  await requestChange('LEFT');
  await ben.go('policies/LEFT');
  await ben.button('Change').click();
  await textField(ben).fill('Park anywhere.');
  await look(ben.page, 'form-beside-request', true);
  await ben.page.getByRole('link', { name: 'Review', exact: true }).waitFor();
  await ben.go('today');

  await ben.go('policies/LEFT/review');
  await expect(ben.button('Approve')).toBeVisible();
  await look(ben.page, 'unsaved-edits', true);
  await ben.button('Continue editing').click();
  await expect(textField(ben)).toHaveValue('Park anywhere.');
});

test('an amendment cannot start before its policy', { tag: '@slow' }, async () => {
  await adopt('EARLY', '2080-01-01');
  await ana.go('policies/EARLY');
  await ana.button('Change').click();
  await textField(ana).fill('Park in lot B.');
  await ana.page.getByLabel('From a date').check();
  const day = ana.page.locator('.from-when input[type=date]');
  await expect(day).toHaveValue('2080-01-01');
  await day.fill('2079-06-01');
  await ana.button('Save and request approval').click();
  await expect(ana.page.getByText('The policy begins on Jan 1, 2080')).toBeVisible();
  await expect(day).toBeFocused();
  await look(ana.page, 'early-amendment', true);
  expect(await read('EARLY')).toMatchObject({ changed: false });

  await ana.asCorrection();
  await ana.button('Save and request approval').click();
  await expect.poll(() => read('EARLY')).toMatchObject({ content: { description: 'Park in lot B.' } });
});

test('a policy keeps its approvals while its successor has not begun', { tag: '@slow' }, async () => {
  await adopt('FIRST');
  await save(ana, 'SECOND', { terms: { start_date: '2080-01-01', 'fasti:replaces': 'FIRST' }, then: 'propose' }, { 'if-none-match': '*' });
  await core.approve('SECOND');
  await ana.go('policies/FIRST');
  await expect(ana.page.getByRole('region', { name: 'Approvals' })).toContainText(/Ann.* approved it/);
  await look(ana.page, 'predecessor');
});

test('an approver who has a removed user’s name can revert their own approval', { tag: '@slow' }, async () => {
  await expect(await core.api.delete('/v1/users/Ben')).toBeOK();
  const namesake = await core.user('Ben', 'approver');
  await requestChange('NAMESAKE');
  await namesake.review('NAMESAKE');
  await namesake.approveShown();
  await expect(namesake.button('Revert approval…')).toBeVisible();
  await namesake.close();
});
