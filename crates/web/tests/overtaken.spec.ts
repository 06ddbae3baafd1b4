// A save is conditional on what its user saw. It spares a colleague's change, keeps the user's input, and survives a lost connection.

import { createServer, type AddressInfo } from 'node:net';
import { expect, test } from '@playwright/test';
import { lineTo } from './line';
import { look } from './look';
import { Office, at, dayFromToday, event, nodes } from './office';

let core: Office;
let line: Awaited<ReturnType<typeof lineTo>>;
/** Stands in for the external systems, and hangs up. */
const systems = createServer((socket) => socket.destroy());
const host = () => `127.0.0.1:${(systems.address() as AddressInfo).port}`;

test.beforeAll(() => new Promise<void>((done) => systems.listen(0, '127.0.0.1', done)));
test.afterAll(() => void systems.close());
test.beforeEach(async ({ browser }) => {
  line = await lineTo(nodes()[0]!);
  core = await Office.open(browser, nodes()[0]!, { baseURL: line.http });
  await core.logIn();
});
test.afterEach(() => core.close());

const field = (label: string) => core.page.getByLabel(label, { exact: true });
const alert = (hasText: string) => core.page.getByRole('alert').filter({ hasText });

async function patch(path: string, data: object) {
  const response = await core.api.patch(path, { data });
  expect(response.ok(), await response.text()).toBe(true);
}

interface Form {
  /** Creates the subject, and opens its form. */
  open: () => Promise<unknown>;
  label: string;
  save: string;
  /** The colleague's value, and the user's. */
  values: [string, string];
  write: (value: string) => Promise<unknown>;
  read: () => Promise<string>;
}

const FORMS: Record<string, Form> = {
  user: {
    async open() {
      await core.post('/v1/users', { name: 'Lee' });
      await core.go('users');
      await core.button('Edit: Lee').click();
    },
    label: 'Email addresses',
    save: 'Save',
    values: ['parks@example.org', 'roads@example.org'],
    write: (address) => patch('/v1/users/Lee', { addresses: [address], role: 'editor' }),
    read: async () => (await core.get('/v1/users')).users.find(({ role }: { role: string }) => role === 'editor').addresses.join(),
  },
  office: {
    async open() {
      await core.go('offices');
      await core.button('Edit: Core').click();
    },
    label: 'Office name',
    save: 'Save',
    values: ['Capitol', 'Headquarters'],
    write: (name) => patch(`/v1/members/${core.node.office}`, { name }),
    read: async () => (await core.get('/v1/members')).members[0].name,
  },
  integration: {
    async open() {
      await core.post('/v1/subscriptions', { name: 'CRM', callback_url: `http://${host()}/`, kind: 'webhook', start: 'now' });
      await core.go('systems');
      await core.button('Edit').click();
    },
    label: 'Name',
    save: 'Save',
    values: ['Sales', 'Cases'],
    write: (name) => patch('/v1/subscriptions/CRM', { name }),
    read: async () => (await core.get('/v1/subscriptions')).subscriptions.find(({ kind }: { kind: string }) => kind === 'webhook').name,
  },
  mail: {
    async open() {
      await core.post('/v1/subscriptions', { name: 'Email', callback_url: `smtp://${host()}`, options: { from: 'old@example.org' } });
      await core.go('mail');
    },
    label: 'Sender address',
    save: 'Save and test',
    values: ['clerk@example.org', 'calendar@example.org'],
    write: (from) => patch('/v1/subscriptions/Email', { set_options: { from } }),
    read: async () => (await core.get('/v1/subscriptions/Email')).options.from,
  },
};

for (const [name, { open, label, save, values: [theirs, own], write, read }] of Object.entries(FORMS)) {
  test(`the ${name} form names a colleague’s change, and then replaces it`, async () => {
    await open();
    await field(label).fill(own);
    await write(theirs);
    await core.button(save).click();
    await expect(alert(`Someone just changed the same setting to “${theirs}”`)).toBeVisible();
    await expect(field(label)).toHaveValue(own);
    await look(core.page, `overtaken-${name}`, true);

    line.is('down');
    await core.button(save).click();
    await expect(core.page.locator('form').getByRole('alert')).toContainText('Can’t connect');
    expect(await read()).toBe(theirs);

    // The user's own earlier attempt is no colleague's change.
    line.is('loses answers');
    await core.button(save).click();
    await expect.poll(read).toBe(own);
    await expect(core.page.locator('form').getByRole('alert')).toContainText('Can’t connect');
    line.is('up');
    const isSaved = core.page.waitForResponse((response) => response.request().method() === 'PATCH' && response.ok());
    await core.button(save).click();
    await isSaved;
    await expect(alert('Someone just changed')).toBeHidden();
  });
}

test('a hand-over covers the events that its user saw, or none', async () => {
  const { password } = await core.post('/v1/users', { name: 'Kim' });
  await core.post('/v1/users', { name: 'Max' });
  const headers = { authorization: `Basic ${btoa(`Kim:${password}`)}` };
  const add = (uid: string) => core.api.post('/v1/events', { headers, data: event(uid, 5, '09:00', { uid }) });
  const organizers = () => Promise.all(['Budget', 'Parks'].map(async (uid) => (await core.get(`/v1/events/${uid}`)).replyTo?.imip.slice(7, 10)));
  await add('Budget');
  await core.go('users');
  await core.button('Hand over events…: Kim').click();
  await field('New organizer').fill('Max');
  await core.choose('Preview');
  const list = core.page.getByRole('dialog').getByRole('listitem');
  await expect(list).toHaveCount(1);

  await add('Parks');
  await core.choose('Hand over');
  await expect(alert('nothing was handed over')).toBeVisible();
  await expect(list).toHaveCount(2);
  await look(core.page, 'overtaken-hand-over', true);
  line.is('down');
  await core.choose('Hand over');
  await expect(alert('Can’t connect').last()).toBeVisible();
  expect(await organizers()).toEqual([undefined, undefined]);

  line.is('up');
  await core.choose('Hand over');
  await core.dismiss('2 events were handed over');
  expect(await organizers()).toEqual(['max', 'max']);
});

test('a response survives another change to its meeting, but not a move', async () => {
  const eve = await core.user('Eve', 'staff');
  const { users } = await core.get('/v1/users');
  const [address] = users.find(({ name }: { name: string }) => name === 'Eve').calendar_addresses;
  const participants = { eve: { sendTo: { imip: `mailto:${address}` }, roles: { attendee: true } } };
  await core.post('/v1/events', event('Hearing', 7, '10:00', { uid: 'hearing', participants, replyTo: { imip: 'mailto:chair@example.org' } }));
  const response = async () => (await core.get('/v1/events/hearing')).participants.eve.participationStatus ?? 'needs-action';
  const acceptAfter = async (change: object) => {
    await eve.page.route('**/rsvp', (route) => core.patch('hearing', change).then(() => route.continue()), { times: 1 });
    await eve.button('Yes').click();
  };
  await eve.calendar('Day', dayFromToday(7));
  await eve.event('Hearing').click();

  await acceptAfter({ start: at(7, '11:00') });
  await expect(eve.page.getByText('This was just updated')).toBeVisible();
  expect(await response()).toBe('needs-action');
  await expect(eve.panel).toContainText('12:00');
  await acceptAfter({ description: 'Room 2' });
  await expect.poll(response).toBe('accepted');
  await eve.close();
});
