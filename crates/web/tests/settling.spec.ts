// An approver settles a conflict between two offices' authors in one step, and the overruled author learns of it.

import { expect, test, type Locator } from '@playwright/test';
import { HANDBOOK } from './handbook';
import { look } from './look';
import { Office, nodes } from './office';

const SYNCED = { timeout: 40_000 };
let core: Office, denver: Office, priya: Office, carl: Office, alan: Office;

test.beforeAll(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  denver = await Office.open(browser, nodes()[1]!);
  // Playwright runs this again after a failure.
  for (const name of ['Priya', 'Alan']) await core.api.delete(`/v1/users/${name}`);
  await denver.api.delete('/v1/users/Carl');

  priya = await core.user('Priya', 'approver');
  alan = await core.user('Alan', 'approver');
  carl = await denver.user('Carl');
});
test.afterAll(() => Promise.all([priya, alan, carl, core, denver].map((office) => office.close())));

const publish = (id: string, fields = {}) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: id, title: id, start_date: '2080-01-01', description: HANDBOOK, budget: 100, ...fields } });
const termsOn = async (id: string, day = '2080-12-01') => (await core.get(`/v1/policies/${id}/terms?on=${day}`)).payload;
const sideOf = (card: Locator, name: string) => card.getByRole('group', { name });
const approve = (side: Locator) => side.getByRole('button', { name: 'Approve this version' }).click();

async function adopt(id: string) {
  await publish(id);
  await core.approve(id);
}

async function propose({ page, node }: Office, id: string, fields: object) {
  const data = { type: 'policy_update', payload: { policy_id: id, 'fasti:review': 'proposal', ...fields } };
  await expect(await page.request.post('/v1/publish', { data, headers: { origin: node.http } })).toBeOK();
}

/** The offices are disconnected meanwhile. Priya's edit is the newer one, so the working copy has it. */
async function clash(id: string, carls: object, priyas: object) {
  const frontier = async (office: Office) => (await office.get('/v1/status')).frontier as string;
  const synced = () => expect.poll(async () => (await frontier(core)) === (await frontier(denver)), SYNCED).toBe(true);
  await synced();
  await core.cut(denver);
  await propose(carl, id, carls);
  await propose(priya, id, priyas);
  await core.cut();
  await synced();
}

test('an approver approves one of two dates on Today, and the other author is told', async () => {
  await adopt('Travel');
  await clash('Travel', { start_date: '2080-02-01' }, { start_date: '2080-04-01' });
  for (const user of [priya, carl, alan]) await user.go('today');
  // Priya has the role, but wrote a side.
  await expect(priya.conflict('Travel').getByRole('button')).toHaveText(['Keep this version', 'Keep this version']);

  const card = alan.page.getByRole('article', { name: 'Travel' });
  await expect(card).toHaveCount(1);
  await expect(sideOf(card, 'Carl (Denver)')).toContainText('Feb 1, 2080');
  await expect(sideOf(card, 'Priya (Core)')).toContainText('Apr 1, 2080');
  await look(alan.page, 'settle-dates', true);
  await card.getByText('Add a reason').click();
  await card.getByLabel('Reason (optional)').fill('We need it before spring.');
  await approve(sideOf(card, 'Carl'));
  // A list that is read during the approval can have both the conflict and the request, until its next refresh.
  await expect(card).toHaveCount(0);
  expect(await termsOn('Travel')).toMatchObject({ start_date: '2080-02-01' });
  await expect(carl.page.getByText('You’re all caught up.')).toBeVisible();

  const notice = priya.page.getByRole('article', { name: 'Travel' });
  await expect(notice).toHaveText([/Alan \(Core\) chose another version.*Apr 1, 2080.*Chosen.*Feb 1, 2080.*before spring/s]);
  await look(priya.page, 'settle-notice', true);
  await notice.getByRole('button', { name: 'Dismiss' }).click();
  await expect(notice).toBeHidden();
  await priya.go('policies/Travel/history');
  await expect(priya.page.getByRole('listitem').filter({ hasText: 'settled a conflict' })).toContainText(/Alan.*Priya.*Apr 1, 2080/s);
  await look(priya.page, 'settle-history');
});

test('a request credits only the value’s own author, and approving a side adopts nothing else', async () => {
  await adopt('Hotels');
  await clash('Hotels', { description: HANDBOOK.replace('£200', '£220') }, { description: HANDBOOK.replace('£200', '£180'), budget: 900 });
  await alan.go('today');
  const request = alan.page.locator('.pending-change[aria-label=Hotels]');
  await expect(request).toContainText(/Priya \(Core\) changed.*conflicts with another edit.*£180/s);
  await expect(request).not.toContainText('Carl');
  const carls = sideOf(alan.conflict('Hotels'), 'Carl');
  await expect(carls).toContainText('City: London Accommodation: £220');
  await expect(alan.conflict('Hotels').locator('.earlier')).toContainText('City: London Accommodation: £200');
  await look(alan.page, 'settle-row');

  await approve(carls);
  await expect(carls).toBeHidden();
  expect(await termsOn('Hotels')).toMatchObject({ description: HANDBOOK.replace('£200', '£220'), budget: 100 });
  await expect(request.locator('del, ins')).toHaveText(['100', '900']);
});

test('amendments from two days show each amount with its day and author', async () => {
  const amendment = (day: string, amount: string) => ({ 'fasti:from': day, description: HANDBOOK.replace('1,000', amount) });
  await adopt('Guests');
  await clash('Guests', amendment('2080-03-01', '1,500'), amendment('2080-02-01', '1,200'));
  await alan.review('Guests');
  const card = alan.conflict('conflicting changes from different days');
  await expect(sideOf(card, 'Carl')).toContainText(/From Mar 1, 2080.*£1,500/s);
  await expect(sideOf(card, 'Priya')).toContainText(/From Feb 1, 2080.*£1,200/s);
  await expect(card.locator('mark')).toHaveText(['1,500', '1,200']);
  await expect(card.locator('.earlier')).toHaveText('Officers may spend £1,000 a year on guests.');
  await expect(card).not.toContainText('Premium economy');
  await look(alan.page, 'settle-amendments', true);

  await approve(sideOf(card, 'Carl'));
  await alan.acceptWarnings(alan.notice('You approved “Guests”'));
  expect((await termsOn('Guests', '2080-03-01')).description).toContain('£1,500');
});

test('a first proposal is shown whole before one of its sides is approved @slow', async () => {
  await publish('Grants', { 'fasti:review': 'proposal' });
  await clash('Grants', { budget: 200 }, { budget: 300 });
  await alan.review('Grants');
  const carls = sideOf(alan.conflict('Grants'), 'Carl');
  await approve(carls);
  await expect(alan.page.getByRole('dialog')).toContainText(/you approve all its terms.*Premium economy.*lost passport/s);
  await expect(alan.page.getByRole('dialog').locator('.difference')).toHaveText([/Effective date\s+Jan 1, 2080/, /Title\s+Grants/, /Budget\s+200/]);
  await look(alan.page, 'settle-whole', true);
  await alan.choose('Cancel');
  expect((await core.get('/v1/policies/Grants')).approved).toEqual([]);

  await approve(carls);
  await alan.choose('Approve this version');
  await expect(alan.page.getByRole('heading', { name: 'Approved' })).toBeFocused();
  expect(await termsOn('Grants')).toMatchObject({ budget: 200 });
});

test('a value and an object are two sides of one card @slow', async () => {
  await adopt('Fleet');
  await clash('Fleet', { budget: { amount: 150 } }, { budget: 5000 });
  await alan.go('policies/Fleet');
  const card = alan.conflict('Fleet');
  await expect(sideOf(card, 'Carl')).toContainText('Amount: 150');
  await expect(sideOf(card, 'Priya')).toContainText('5000');
  await expect(card.locator('.earlier')).toHaveText('100');
  await look(alan.page, 'settle-object');
  await approve(sideOf(card, 'Priya'));
  await expect.poll(() => termsOn('Fleet')).toMatchObject({ budget: 5000 });
});

test('the Approver role has a warning at an office that does not approve', async () => {
  for (const office of [core, denver]) {
    await office.logIn();
    await office.go('users');
    await office.page.getByLabel('Role').selectOption('Approver');
  }
  const warning = 'This office does not approve policies';
  await expect(denver.page.getByText(warning)).toBeVisible();
  await expect(core.page.getByText(warning)).toBeHidden();
  await look(denver.page, 'settle-role');
});
