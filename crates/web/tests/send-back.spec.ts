// The only two approvers correct each other's requests, and an author withdraws one.

import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

const text = (word: string) => `# Remote work\n\nStaff may work ${word} on two days a week.`;

let core: Office;
let ana: Office;
let ben: Office;

test.describe.configure({ mode: 'serial' });
test.beforeAll(async ({ browser }) => {
  core = await Office.open(browser, nodes()[0]!);
  ana = await core.user('Ana', 'approver');
  ben = await core.user('Ben', 'approver');
});
test.afterAll(() => Promise.all([core, ana, ben].map((office) => office.close())));

const decision = ({ page }: Office) => page.getByRole('region', { name: 'Decision' });
const dutiesOf = async (name: string, policy: string) => (await core.get(`/v1/duties?user=${name}`)).duties.filter(({ subject }: { subject: string }) => subject === policy);

/** Proposes a new policy or a change, with the user's session. */
async function propose({ page }: Office, policy_id: string, fields: object) {
  const type = 'start_date' in fields ? 'policy_start' : 'policy_update';
  const body = JSON.stringify({ type, payload: { policy_id, ...fields, 'fasti:review': 'proposal' } });
  const isAccepted = await page.evaluate(async (body) => (await fetch('/v1/publish', { method: 'POST', headers: { 'content-type': 'application/json' }, body })).ok, body);
  expect(isAccepted).toBe(true);
}

async function adopt(policy_id: string) {
  await core.post('/v1/publish', { type: 'policy_start', payload: { policy_id, title: policy_id, start_date: '2020-01-01', description: text('at home'), fee: 1 } });
  await core.approve(policy_id);
  await core.api.delete('/v1/users/Ann');
}

async function correctAndSendBack(policy: string) {
  await ben.review(policy);
  await ben.button('Correct and send back…').click();
  await ben.page.getByLabel('Text', { exact: true }).fill(text('remotely'));
  await ben.button('Save and send back').click();
  await ben.dismiss('was sent back to its author');
  expect(await dutiesOf('Ben', policy)).toEqual([]);
  expect(await dutiesOf('Ana', policy)).toContainEqual(expect.objectContaining({ kind: 'revise', reason: expect.stringContaining('I corrected this') }));
}

async function expectApproval(policy: string) {
  await ben.review(policy);
  await ben.approveShown();
  expect((await core.get(`/v1/policies/${policy}/terms`)).payload.description).toBe(text('remotely'));
}

test('a corrected new policy goes back in one step, and its author sees the correction before taking it over', async () => {
  await propose(ana, 'NEW', { title: 'Remote work', start_date: '2020-01-01', description: text('remotly') });
  await correctAndSendBack('NEW');

  await ana.go('policies/NEW');
  await look(ana.page, 'sent-back');
  await ana.button('Take over and request approval…').click();
  const dialog = ana.page.getByRole('dialog');
  await expect(dialog).toContainText('Ben (Core)');
  await expect(dialog.locator('del, ins')).toHaveText(['remotly', 'remotely']);
  await look(ana.page, 'take-over', true);
  await ana.choose('Take over and request approval');
  await decision(ana).waitFor();
  await expectApproval('NEW');
});

test('a corrected change goes back in one step', async () => {
  await adopt('OLD');
  await propose(ana, 'OLD', { description: text('remotly') });
  await correctAndSendBack('OLD');

  await ana.go('policies/OLD');
  await ana.button('Revise').click();
  await expect(ana.page.getByLabel('Text', { exact: true })).toHaveValue(text('remotely'));
  await ana.button('Save and request approval').click();
  await decision(ana).waitFor();
  await expectApproval('OLD');
});

test('approvers who both wrote a request are told to send it back', async () => {
  await propose(ana, 'BOTH', { title: 'Parking', start_date: '2020-01-01', description: text('remotly') });
  await propose(ben, 'BOTH', { description: text('remotely') });
  await ben.go('today');
  await expect(ben.page.getByRole('article', { name: 'Parking' })).toContainText('No approver can approve “Parking”. Send it back.');
  await ben.review('BOTH');
  await expect(decision(ben)).toContainText('Send it back');
  await look(ben.page, 'deadlock', true);

  // A plain proposal after the rejection takes nothing over.
  await core.post('/v1/policies/BOTH/reject', { reason: 'Please propose it again' });
  await propose(ana, 'BOTH', {});
  await ana.review('BOTH');
  await ana.button('Take over and request approval…').click();
  await ana.choose('Take over and request approval');
  await expect(decision(ana)).toContainText('Waiting for another approver');
  await expectApproval('BOTH');
});

test('an approver who can approve one of two changes is not told to wait', async () => {
  await adopt('TWO');
  await propose(ana, 'TWO', { title: 'Fees' });
  await propose(ben, 'TWO', { fee: 2 });
  await ben.review('TWO');
  await expect(ben.button('Approve this change')).toHaveCount(1);
  await expect(decision(ben)).toContainText('You can approve the other authors’ changes');
  await expect(decision(ben)).not.toContainText('Waiting');
});

test('a request that was approved meanwhile is not sent back', async () => {
  await adopt('RACE');
  await propose(ana, 'RACE', { description: text('remotly') });
  await ben.review('RACE');
  await ben.button('Correct and send back…').click();
  await ben.page.getByLabel('Text', { exact: true }).fill(text('remotely'));
  await core.approve('RACE');
  await core.api.delete('/v1/users/Ann');
  await ben.button('Save and send back').click();
  await expect(ben.page.getByRole('main').getByRole('alert')).toContainText('This was just updated');
  expect(await core.get('/v1/policies/RACE')).toMatchObject({ changed: false, content: { description: text('remotly') } });
  await ben.button('Cancel').click();
});

test('sending back without an edit claims no correction', async () => {
  await propose(ana, 'PLAIN', { title: 'Plain', start_date: '2020-01-01' });
  await ben.review('PLAIN');
  await ben.button('Correct and send back…').click();
  await ben.button('Save and send back').click();
  await ben.dismiss('was sent back to its author');
  expect((await core.get('/v1/policies/PLAIN')).rejected).toMatchObject([{ reason: 'Please check this, and request approval again.' }]);
});

test('withdrawing a change keeps a colleague’s, which its user can then approve', async () => {
  await adopt('JOINT');
  await propose(ben, 'JOINT', { title: 'Fees' });
  await propose(ana, 'JOINT', { fee: 2 });
  await ana.review('JOINT');
  await ana.button('Withdraw').click();
  await ana.choose('Withdraw');
  await ana.dismiss('Your change was withdrawn');
  await expect(ana.button('Withdraw')).toBeHidden();
  await look(ana.page, 'withdrawn');
  await ana.approveShown();
  expect((await core.get('/v1/policies/JOINT/terms')).payload).toMatchObject({ title: 'Fees', fee: 1 });
});

test('a withdrawn change is on nobody’s list, and a change that was only retracted says so', async () => {
  await adopt('GONE');
  await propose(ana, 'GONE', { fee: 2 });
  await ana.review('GONE');
  await expect(ana.page.getByRole('button', { name: /Withdraw|Retract|Discard/ })).toHaveText(['Withdraw']);
  await ana.button('Withdraw').click();
  await ana.choose('Withdraw');
  await expect.poll(() => core.get('/v1/policies/GONE')).toMatchObject({ changed: false, proposed: [] });
  expect(await dutiesOf('Ben', 'GONE')).toEqual([]);

  await core.post('/v1/publish', { type: 'policy_update', payload: { policy_id: 'GONE', fee: 3, 'fasti:review': 'proposal' } });
  await core.post('/v1/policies/GONE/retract', {});
  await ben.go('today');
  await expect(ben.page.getByRole('article', { name: 'GONE' })).toContainText('Core retracted the request');
  await ben.review('GONE');
  await expect(decision(ben)).toContainText('Core retracted the request');
  await look(ben.page, 'retracted', true);
});
