// Scenarios for release 0.6's example app, which edits the office's document, in Chromium.

import { deepStrictEqual, match, strictEqual } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { newProfile, serveApp } from './browser.mjs';
import { becomes, control, main, repository } from './harness.mjs';

// The current example has all of that app's packages.
cpSync(`${repository}/tests/releases/0.6.0.automerge`, 'app', { recursive: true });
cpSync(`${repository}/examples/automerge/node_modules`, 'app/node_modules', { recursive: true, verbatimSymlinks: true });

/** Holds each of the node's messages for up to 1.5 seconds, and keeps their order. */
function delayAnswers(socket) {
  let queue;
  socket.connectToServer().onMessage((message) => {
    queue = Promise.all([queue, sleep(Math.random() * 1500)]).then(() => socket.send(message));
  });
}

class App {
  /** Runs the documented command, and opens its address in a new browser profile. */
  static async start(nodeUrl, { directory = 'app', isSlow = false } = {}) {
    const app = new App();
    app.address = await serveApp(directory, [nodeUrl]);
    app.profile = await newProfile();
    if (isSlow) await app.profile.routeWebSocket(/automerge/, delayAnswers);
    await app.open();
    return app;
  }

  async open() {
    this.page = await this.profile.newPage();
    await this.page.goto(this.address);
  }

  texts(selector) {
    return this.page.locator(selector).allTextContents();
  }

  shows(selector, ...expected) {
    return becomes(() => this.texts(selector), expected);
  }

  area(id) {
    return this.page.getByLabel(`Text of ${id}`);
  }

  reads(id, expected) {
    return becomes(() => this.area(id).inputValue(), expected);
  }

  /** Opens a policy's form, or that of a new policy, and fills in fields by their labels. */
  async type(id, fields) {
    await this.page.locator(id ? `#edit-${id}` : '#add').click();
    for (const [label, value] of Object.entries(fields)) await this.field(label).fill(value);
  }

  field(label) {
    return this.page.getByRole('dialog').getByLabel(label);
  }

  async save() {
    await this.page.getByRole('button', { name: 'Save' }).click();
    await this.page.locator('dialog').waitFor({ state: 'hidden' });
  }

  async edit(id, fields) {
    await this.type(id, fields);
    await this.save();
  }

  answered() {
    return this.shows('#unanswered', '0 unanswered edits');
  }

  /** The IDs of the documents that have data in IndexedDB. */
  storedDocuments() {
    return this.page.evaluate(async () => {
      const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const [{ name }] = await indexedDB.databases();
      const keys = await result((await result(indexedDB.open(name))).transaction('documents').objectStore('documents').getAllKeys());
      return [...new Set(keys.filter((key) => key.length > 1).map(([id]) => `automerge:${id}`))];
    });
  }
}

const policy = (id) => `#policies li:has(#edit-${id})`;
const LAST_ANSWER = '#answers li:first-child';

async function partition(ohio, texas) {
  await ohio.create('A', { title: 'Meals', end_date: '2090-01-31', description: 'Pay 5. Ask HR. Keep receipts.', tags: ['travel'] });
  const ann = await App.start(ohio.cli('feed', 'automerge', '--edit', '--text').websocket);
  const bob = await App.start(await texas.editor('bob', true));
  for (const app of [ann, bob]) await app.shows('#policies h3', 'Meals');

  await control('partition');
  await bob.area('A').fill('Pay 5. Ask Legal. Keep receipts.');
  await bob.edit('A', { 'Last day': '2090-03-31', Tags: 'travel\nlegal' });
  await bob.answered();
  await ann.area('A').fill('Pay 7. Ask HR. Keep receipts.');
  await ann.edit('A', { 'Last day': '2090-02-28', Tags: 'travel\nfood' });
  await ann.answered();
  await ann.reads('A', 'Pay 7. Ask HR. Keep receipts.');
  await bob.reads('A', 'Pay 5. Ask Legal. Keep receipts.');

  await control('heal');
  for (const app of [ann, bob]) {
    await app.reads('A', 'Pay 7. Ask Legal. Keep receipts.');
    await becomes(async () => (await app.texts('#policies .tags .mark')).sort(), ['food', 'legal', 'travel']);
    await app.shows('#policies .detail', 'A · 2024-04-01 to 2090-02-28 · in force');
    // Each choice of the conflict is a whole schedule, so it marks both days.
    await app.shows('#policies .conflict', 'Conflict: Last day', 'Conflict: First day');
    await app.shows('#policies .warning', 'Other value of Last day: 2090-03-31');
  }

  // An update that arrives while the form is open changes neither the form nor the base of the save.
  const markup = '<img src=x onerror=alert(1)>';
  await ann.type('A', { Tags: 'travel' });
  await bob.edit('A', { Title: markup });
  await ann.shows('#policies h3', markup);
  strictEqual(await ann.field('Title').inputValue(), 'Meals');
  await ann.save();
  for (const app of [ann, bob]) {
    await app.shows('#policies .tags .mark', 'travel');
    await app.shows('#policies h3', markup);
    strictEqual(await app.page.locator('img').count(), 0);
  }
}

/** Each user puts the caret in their place once, and then only presses keys. */
async function typing(ohio, texas) {
  const text = (meals, taxis) => `# Travel\n\nMeals are paid.${meals}\n\n## Taxis\n\n- Book early.${taxis}\n\nAsk HR.`;
  const keys = [
    [' The limit is 1250 dollars.', ' Tips, e.g. 5%, count too.', ' Wine 🍷 does not.'],
    ['\n- Share a ride.', '\n- Keep all receipts.', ' Scan them by Mar. 31.'],
  ];
  await ohio.create('A', { description: text('', '') });
  const apps = [await App.start(await ohio.editor('ann', true), { isSlow: true }), await App.start(await texas.editor('bob', true), { isSlow: true })];
  for (const [user, app] of apps.entries()) {
    await app.reads('A', text('', ''));
    await app.area('A').focus();
    const caret = text('<', '>').indexOf('<>'[user]) - user;
    await app.area('A').evaluate((area, at) => area.setSelectionRange(at, at), caret);
  }
  for (const [round, event] of ['partition', 'heal', undefined].entries()) {
    await Promise.all(apps.map(async (app, user) => {
      for (const key of keys[user][round]) {
        await app.page.keyboard.type(key);
        await sleep(Math.random() < 0.06 ? 1000 + Math.random() * 2500 : Math.random() * 150);
      }
      await app.answered();
    }));
    if (event) await control(event);
  }
  const expected = text(...keys.map((all) => all.join('')));
  for (const office of [ohio, texas]) {
    await becomes(async () => (await office.terms('A')).description, expected);
    deepStrictEqual((await office.get('/v1/conflicts')).conflicts, []);
  }
  for (const app of apps) await app.reads('A', expected);
}

/** The app of release 0.5, with its own `carryOver`. */
async function upgrade(ohio) {
  execFileSync('tar', ['x'], { input: execFileSync('git', ['archive', 'c7d52bc9', 'examples/automerge'], { cwd: repository }) });
  cpSync(`${repository}/examples/automerge/node_modules`, 'examples/automerge/node_modules', { recursive: true, verbatimSymlinks: true });
  for (const id of ['A', 'B', 'GONE']) await ohio.create(id, { title: 'Old', description: 'Pay 5. Ask HR.', tags: ['travel'] });
  const ann = await App.start(await ohio.editor('ann'), { directory: 'examples/automerge' });
  const bob = await App.start(await ohio.editor('bob'), { directory: 'examples/automerge' });
  await ann.edit('A', { Title: 'Meals', Tags: 'travel\nfood' });
  await ann.answered();
  await bob.shows(`${policy('A')} h3`, 'Meals');
  const { url } = await ohio.download();

  await control('kill Ohio');
  await ann.edit('A', { Text: 'Pay 7. Ask HR.', Tags: 'travel\nfood\ntea' });
  await bob.edit('A', { Text: 'Pay 5. Ask Legal.' });
  await control('upgrade Ohio');
  for (const app of [ann, bob]) {
    await app.shows(`${policy('A')} .text`, 'Pay 7. Ask Legal.');
    await app.shows(`${policy('A')} .tags .mark`, 'travel', 'food', 'tea');
    await app.answered();
    deepStrictEqual(await app.storedDocuments(), [url]);
  }
  strictEqual((await ohio.history('A')).length, 4);

  await control('kill Ohio');
  await ann.edit('B', { Title: 'Carried' });
  await ann.page.close();
  await control('start Ohio');
  await ohio.erase('GONE');
  await ann.open();
  await bob.shows(`${policy('B')} h3`, 'Carried');
}

async function recovery(ohio) {
  for (const id of ['A', 'B', 'GONE1', 'GONE2']) await ohio.create(id, { title: 'Old', end_date: '2090-01-31' });
  const app = await App.start(await ohio.editor('ann', true));
  await app.shows('#connection', 'Connected');
  await app.shows(`${policy('A')} h3`, 'Old');
  const title = async (id) => (await ohio.terms(id)).title;

  // An edit survives a reload while the node is down.
  await control('kill Ohio');
  await app.shows('#connection', 'Offline');
  await app.edit('A', { Title: 'Offline' });
  await app.page.reload();
  await app.shows(`${policy('A')} h3`, 'Offline');
  await app.shows('#unanswered', '1 unanswered edit');
  await control('start Ohio');
  await app.shows(`${LAST_ANSWER} .mark`, 'Applied');
  await app.answered();
  strictEqual(await title('A'), 'Offline');

  // A refused value, a cleared one, a new policy, and a pending change.
  await app.edit('A', { 'Last day': '2020-01-01' });
  await app.shows(`${LAST_ANSWER} .mark`, 'Not applied');
  match((await app.texts(`${LAST_ANSWER} .detail`))[0], /before its start/);
  // A refused day stays on the screen for a minute, so that the user can correct it.
  await app.shows(`${policy('A')} .detail`, 'A · 2024-04-01 to 2020-01-01 · in force');
  strictEqual((await ohio.terms('A')).end_date, '2090-01-31');
  await app.edit('A', { 'Last day': '' });
  await app.answered();
  strictEqual((await ohio.terms('A')).end_date, undefined);
  await app.edit(undefined, { ID: 'NEW', Title: 'Lodging', 'First day': '2025-01-01' });
  await app.shows(`${policy('NEW')} .detail`, 'NEW · from 2025-01-01 · in force');
  ohio.approve('NEW');
  await app.edit('NEW', { Title: 'Hotels' });
  await app.shows(`${policy('NEW')} .pending`, 'Pending: Title');
  await app.shows(`${LAST_ANSWER} .mark`, 'Pending');
  match((await app.texts(`${LAST_ANSWER} .warning`))[0], /is pending/);
  await app.shows(`${policy('NEW')} h3`, 'Hotels');
  strictEqual(await title('NEW'), 'Lodging');

  // The document is replaced while the app is closed.
  await control('kill Ohio');
  await app.edit('A', { Title: 'Carried' });
  await app.edit('B', { Title: 'Mine' });
  const [replaced] = await app.storedDocuments();
  await app.page.close();
  await control('start Ohio');
  await ohio.update('B', { title: 'Theirs' });
  await ohio.erase('GONE1');
  await app.open();
  await becomes(() => title('A'), 'Carried');
  await app.shows('#returned .text', 'Mine');
  await becomes(async () => (await app.storedDocuments()).map((url) => url === replaced), [false]);
  await app.page.reload();
  await app.shows('#returned .text', 'Mine');
  await app.page.getByRole('button', { name: 'Dismiss' }).click();
  await app.shows('#returned .text');
  strictEqual(await title('B'), 'Theirs');

  // The document is replaced while the user types.
  await app.type('A', { Title: 'Typed' });
  await ohio.erase('GONE2');
  await app.shows(policy('GONE2'));
  await app.save();
  await becomes(() => title('A'), 'Typed');
  await app.answered();

  // A change of over 131,072 characters stops the copy.
  const oversized = 'Too long. '.repeat(13_200);
  await app.area('A').fill(oversized);
  await app.page.getByRole('button', { name: 'Discard this copy' }).click();
  await app.reads('A', '');
  deepStrictEqual(await app.texts('#returned .text'), [oversized]);
  await app.edit('A', { Title: 'Resumed' });
  await becomes(() => title('A'), 'Resumed');
  await app.shows('#error', '');
}

await main({ partition, typing, upgrade, recovery });
