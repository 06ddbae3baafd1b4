// Scenarios for the browser app in examples/automerge, in Chromium.

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert';
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { becomes, control, eventually, main, repository } from './harness.mjs';

const { chromium } = createRequire(`${repository}/crates/web/`)('playwright-core');
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
  // The same as in crates/web/playwright.config.ts.
  args: ['--no-sandbox', '--disable-dev-shm-usage', '--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
});

class App {
  /** Runs the documented command, and opens its address in a new browser profile. */
  static async start(nodeUrl) {
    const options = { cwd: `${repository}/examples/automerge`, env: { ...process.env, PORT: '0' }, stdio: ['ignore', 'pipe', 2] };
    // npm starts the server through a shell, so the whole process group has to end.
    const server = spawn('npm', ['start', '--', nodeUrl], { ...options, detached: true });
    process.on('exit', () => server.exitCode === null && process.kill(-server.pid));
    const app = new App();
    for await (const line of createInterface({ input: server.stdout })) {
      app.address = line.match(/^Open (\S+)$/)?.[1];
      if (app.address) break;
    }
    ok(app.address, 'npm start printed no address');
    app.profile = await browser.newContext();
    app.profile.setDefaultTimeout(60_000);
    app.profile.on('weberror', (error) => {
      throw error.error();
    });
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
  const ann = await App.start(ohio.cli('feed', 'automerge', '--edit').websocket);
  const bob = await App.start(await texas.editor('bob'));
  for (const app of [ann, bob]) await app.shows('#policies h3', 'Meals');

  await control('partition');
  await bob.edit('A', { 'Last day': '2090-03-31', Text: 'Pay 5. Ask Legal. Keep receipts.', Tags: 'travel\nlegal' });
  await bob.answered();
  // Changes have times in whole seconds.
  const second = Math.floor(Date.now() / 1000);
  await eventually(() => ok(Math.floor(Date.now() / 1000) > second));
  await ann.edit('A', { 'Last day': '2090-02-28', Text: 'Pay 7. Ask HR. Keep receipts.', Tags: 'travel\nfood' });
  await ann.answered();
  await ann.shows('#policies .text', 'Pay 7. Ask HR. Keep receipts.');
  await bob.shows('#policies .text', 'Pay 5. Ask Legal. Keep receipts.');

  await control('heal');
  for (const app of [ann, bob]) {
    await app.shows('#policies .text', 'Pay 7. Ask Legal. Keep receipts.');
    await becomes(async () => (await app.texts('#policies .tags .mark')).sort(), ['food', 'legal', 'travel']);
    await app.shows('#policies .detail', 'A · 2024-04-01 to 2090-02-28 · in force');
    // Each choice of the conflict is a whole schedule, so it marks both days.
    await app.shows('#policies .conflict', 'Conflict: Last day', 'Conflict: First day');
  }

  // An update that arrives while a user types changes neither the form nor the base of the save.
  const markup = '<img src=x onerror=alert(1)>';
  await ann.type('A', { Text: 'Pay 8. Ask Legal. Keep receipts.' });
  await bob.edit('A', { Title: markup, Text: 'Pay 7. Ask Legal. Scan receipts.' });
  await ann.shows('#policies h3', markup);
  strictEqual(await ann.field('Text').inputValue(), 'Pay 8. Ask Legal. Keep receipts.');
  await ann.save();
  for (const app of [ann, bob]) {
    await app.shows('#policies .text', 'Pay 8. Ask Legal. Scan receipts.');
    await app.shows('#policies h3', markup);
    strictEqual(await app.page.locator('img').count(), 0);
  }
}

async function recovery(ohio) {
  for (const id of ['A', 'B', 'GONE1', 'GONE2']) await ohio.create(id, { title: 'Old', end_date: '2090-01-31' });
  const app = await App.start(await ohio.editor('ann'));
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
  await app.shows(`${policy('A')} .detail`, 'A · 2024-04-01 to 2090-01-31 · in force');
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
  await app.shows(`${policy('NEW')} h3`, 'Lodging');

  // The document is replaced while the app is closed.
  await control('kill Ohio');
  await app.edit('A', { Title: 'Carried' });
  await app.edit('B', { Title: 'Mine' });
  await app.page.close();
  await control('start Ohio');
  await ohio.update('B', { title: 'Theirs' });
  await ohio.erase('GONE1');
  await app.open();
  await becomes(() => title('A'), 'Carried');
  await app.shows('#returned .text', 'Mine');
  await becomes(() => app.storedDocuments(), [(await ohio.download()).url]);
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

  // A change over 256 KiB stops the copy.
  const oversized = 'Too long. '.repeat(27_000);
  await app.edit('A', { Text: oversized });
  await app.page.getByRole('button', { name: 'Discard this copy' }).click();
  await app.shows(`${policy('A')} .text`, '');
  deepStrictEqual(await app.texts('#returned .text'), [oversized]);
  await app.edit('A', { Title: 'Resumed' });
  await becomes(() => title('A'), 'Resumed');
  await app.shows('#error', '');
}

await main({ partition, recovery });
