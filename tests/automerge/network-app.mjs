// Scenarios for the browser app in examples/automerge, in Chromium.

import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, createServer as createTcpServer } from 'node:net';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { newProfile, serveApp } from './browser.mjs';
import { becomes, control, main, repository } from './harness.mjs';

const SECTIONS = Array.from({ length: 60 }, (_, at) => {
  const number = at + 1;
  return `## Section ${number}\n\nStaff may claim up to ${number * 10} dollars under section ${number}. Receipts go to the finance office within ${number} days.`;
});
const TEXT = SECTIONS.join('\n\n');

class App {
  static async start(urls, initScript) {
    const app = new App();
    const profile = await newProfile();
    if (initScript) await profile.addInitScript(initScript);
    app.page = await profile.newPage();
    app.address = await serveApp(`${repository}/examples/automerge`, urls);
    await app.page.goto(app.address);
    return app;
  }

  /** Opens the app again in the same profile. */
  async newTab() {
    const tab = new App();
    tab.page = await this.page.context().newPage();
    await tab.page.goto(this.address);
    return tab;
  }

  shows(selector, ...expected) {
    return becomes(() => this.page.locator(selector).allTextContents(), expected);
  }

  click(name) {
    return this.page.getByRole('button', { name, exact: true }).click();
  }

  /** Waits for the state of each office. */
  hasOffices(...expected) {
    const states = async () => (await this.page.locator('#offices .mark').allTextContents()).map((mark) => mark.split(': ')[1]);
    return becomes(states, expected);
  }

  get editor() {
    return this.page.getByRole('textbox', { name: 'Text' });
  }

  async reload() {
    await this.shows('#saved', 'Saved in this browser');
    await this.page.reload();
  }

  /** Saves screenshots if FASTI_PAGE_PICTURES names a directory. */
  async picture(name) {
    const directory = process.env.FASTI_PAGE_PICTURES;
    if (!directory) return;
    for (const [device, width] of Object.entries({ phone: 390, desktop: 1280 })) {
      await this.page.setViewportSize({ width, height: 720 });
      await this.page.screenshot({ path: `${directory}/automerge-${name}-${device}.png`, fullPage: true });
    }
  }
}

/** The user's network connection to one office, which can be cut while the office keeps running. */
class Link {
  #sockets = [];
  #isCut = false;

  static async to(websocket) {
    const link = new Link();
    const url = new URL(websocket);
    const server = createTcpServer((socket) => link.#forward(socket, url));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    link.websocket = Object.assign(new URL(url), { port: server.address().port }).href;
    return link;
  }

  cut() {
    this.#isCut = true;
    for (const socket of this.#sockets.splice(0)) socket.destroy();
  }

  mend() {
    this.#isCut = false;
  }

  #forward(socket, { port, hostname }) {
    if (this.#isCut) return socket.destroy();
    const office = connect(port, hostname);
    socket.on('error', () => office.destroy()).pipe(office);
    office.on('error', () => socket.destroy()).pipe(socket);
    this.#sockets.push(socket, office);
  }
}

/** Subscribes a webhook, and returns the list to which it adds each delivery's state and text. */
async function receiver(office) {
  const deliveries = [];
  const server = createServer(async (request, response) => {
    const { state, description } = JSON.parse(await text(request)).data;
    deliveries.push({ state, description });
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  office.cli('subscription', 'add', 'payroll', `http://127.0.0.1:${server.address().port}/`, '--kind', 'webhook');
  return deliveries;
}

async function offlineDraft(ohio, texas) {
  const delivered = await receiver(texas);
  await ohio.create('A', { title: 'Expenses', description: TEXT });
  await becomes(() => delivered.at(-1).state, 'settled');
  delivered.length = 0;
  const urls = [await ohio.networkEditor('ann'), await texas.networkEditor('ann')];
  const app = await App.start(urls.map((url) => url.websocket));
  await app.shows('#policies h3', 'Expenses');

  // Ann's office is down while she writes, and a colleague edits another section.
  await control('kill Ohio');
  await app.hasOffices('Offline', 'Connected');
  await app.click('Edit A');
  const added = SECTIONS.map((section) => section.replace('Section', 'Annex').replaceAll('Staff may claim', 'Contractors may bill')).join('\n\n');
  const typed = '\n\nQuestions go to Dr. Ng in the café 🙂.';
  await app.editor.press('Control+End');
  await app.page.keyboard.insertText(`\n\n${added}`);
  await app.editor.pressSequentially(typed);
  const colleagues = TEXT.replace('up to 300 dollars', 'up to 350 dollars');
  await texas.update('A', { description: colleagues });
  await becomes(() => delivered.length, 1);

  await app.reload();
  await app.shows('#policies h3', 'Expenses');
  await app.editor.press('Control+Home');
  await app.editor.pressSequentially('This covers expenses.\n\n');
  await app.shows('#policies .text', colleagues);
  await app.page.getByLabel('Reason').fill('Board decision 12');
  await app.picture('draft');
  const entries = (await texas.history('A')).length;
  await app.click('Submit');

  const merged = `This covers expenses.\n\n${colleagues}\n\n${added}${typed}`;
  await app.shows('#outcomes p', 'AppliedA · Text');
  await app.shows('#policies .text', merged);
  await app.shows('#changes li:first-child p:first-child', 'A changed by ann at Texas');
  await app.picture('submitted');
  strictEqual((await texas.terms('A')).description, merged);
  const history = await texas.history('A');
  strictEqual(history.length, entries + 1);
  ok(history.some(({ person, reason }) => person === 'ann' && reason === 'Board decision 12'));
  deepStrictEqual((await texas.get('/v1/conflicts')).conflicts, []);

  await control('start Ohio');
  await becomes(async () => (await ohio.terms('A')).description, merged);
  await becomes(() => delivered.at(-1).state, 'settled');
  // The last delivery only says that every office now has the version.
  deepStrictEqual(delivered, [
    { state: 'tentative', description: colleagues },
    { state: 'tentative', description: merged },
    { state: 'settled', description: merged },
  ]);
  await app.shows('#error', '');
}

async function erasure(ohio) {
  await ohio.create('A', { title: 'Meals', description: TEXT });
  await ohio.create('GONE', { title: 'Secret' });
  const link = await Link.to((await ohio.networkEditor('ann')).websocket);
  const app = await App.start([link.websocket]);
  await app.shows('#policies h3', 'Meals', 'Secret');

  link.cut();
  await app.hasOffices('Offline');
  await app.click('Edit A');
  await app.editor.press('Control+Home');
  await app.editor.pressSequentially('Pay <b>5</b>.\n\n');
  await app.page.getByLabel('Reason').fill('Act 12');
  await app.click('Submit');
  await app.shows('#delay', 'Not submitted yet: the office is unreachable. This page keeps trying.');

  // Meanwhile, a colleague edits another section, and an unrelated policy is erased.
  const colleagues = TEXT.replace('up to 300 dollars', 'up to 350 dollars');
  await ohio.update('A', { description: colleagues });
  await ohio.eraseFromNetwork('GONE');
  await app.reload();
  await app.shows('#delay', 'Not submitted yet: the office is unreachable. This page keeps trying.');

  link.mend();
  await app.shows('#policies h3', 'Meals');
  await app.shows('#replaced .text', `Pay <b>5</b>.\n\n${TEXT}`);
  await app.picture('replaced');
  strictEqual((await ohio.terms('A')).description, colleagues);

  await app.click('Submit these changes');
  await app.shows('#outcomes p', 'AppliedA · Text');
  await app.shows('#policies .text', `Pay <b>5</b>.\n\n${colleagues}`);
  await app.shows('#replaced section');
  strictEqual((await ohio.terms('A')).description, `Pay <b>5</b>.\n\n${colleagues}`);
  ok((await ohio.history('A')).some(({ person, reason }) => person === 'ann' && reason === 'Act 12'));
  await app.shows('#error', '');
}

async function slashInId(ohio) {
  await ohio.create('2016/679', { title: 'Records', description: 'Keep records for 3 years.' });
  const app = await App.start([(await ohio.networkEditor('ann')).websocket]);
  await app.click('Edit 2016/679');
  await app.editor.press('Control+End');
  await app.editor.pressSequentially(' Then delete');
  await app.page.getByLabel('Title').fill('Personal records');
  await app.reload();
  await app.editor.press('Control+End');
  await app.editor.pressSequentially(' them.');

  // A refused value leaves the draft open.
  await app.page.getByLabel('First day').fill('0020-07-01');
  await app.click('Submit');
  await app.shows('#outcomes .mark', 'Not applied');
  await app.page.getByLabel('First day').fill('2024-04-01');
  await app.page.getByLabel('Canceled').check();
  await app.click('Submit');

  await app.shows('#policies .detail', '2016/679 · from 2024-04-01 · canceled');
  const { title, description } = await ohio.terms('2016/679');
  deepStrictEqual([title, description], ['Personal records', 'Keep records for 3 years. Then delete them.']);
  await app.shows('#error', '');
}

async function amendmentAndConflict(ohio) {
  await ohio.create('A', { title: 'Meals', description: 'Pay 5.' });
  await ohio.update('A', { description: 'Pay 6.', 'fasti:from': '2024-07-01' });
  await ohio.update('A', { description: 'Pay 9.', 'fasti:from': '2090-01-01' });
  const app = await App.start([(await ohio.networkEditor('ann')).websocket]);
  await app.shows('#policies .detail', 'A · from 2024-04-01 · amended from 2024-07-01 · amended from 2090-01-01');
  await app.shows('#policies .text', 'Pay 6.');

  await app.click('Edit A');
  await ohio.update('A', { title: '<i>Dinners</i>' });
  await app.page.getByLabel('Title').fill('Lunches');
  await app.click('Submit');
  await app.shows('.rival .text', 'Shown: Lunches', 'Other value: <i>Dinners</i>');
  await app.page.locator('form').waitFor({ state: 'hidden' });
  await app.picture('conflict');

  await app.click('Keep the shown value');
  await app.shows('#unsent', 'To submit: Title');
  await app.click('Submit');
  await app.shows('.rival');
  deepStrictEqual((await ohio.get('/v1/conflicts')).conflicts, []);
  await app.shows('#policies h3', 'Lunches');
  await app.shows('#error', '');
}

async function restoreAndRevocation(ohio) {
  await ohio.create('A', { title: 'Meals' });
  const { id, websocket } = ohio.cli('feed', 'automerge', '--edit');
  const app = await App.start([websocket]);
  ohio.cli('backup', resolve('ohio.backup'));
  await ohio.update('A', { title: 'Lunches' });
  await app.shows('#policies h3', 'Lunches');

  await ohio.restore(resolve('ohio.backup'));
  await app.page.locator('#diverged').waitFor();
  await app.picture('diverged');
  await app.click('Get a fresh copy');
  await app.shows('#policies h3', 'Meals');
  await app.page.locator('#diverged').waitFor({ state: 'hidden' });

  await app.shows('#replaced h2', 'Lost changes to A');
  await app.shows('#replaced .text', 'Lunches');
  await app.click('Submit these changes');
  await app.shows('#policies h3', 'Lunches');

  // After a reload, the browser hides why its WebSocket is refused.
  ohio.cli('feed', 'remove', id);
  await app.hasOffices('URL revoked');
  await app.page.reload();
  await app.hasOffices('URL revoked');
  await app.shows('#error', '');
}

async function rejection(ohio) {
  await ohio.create('A', { title: 'Meals' });
  ohio.approve('A');
  const app = await App.start([(await ohio.networkEditor('ann')).websocket]);
  await app.page.clock.install();
  await app.click('Edit A');
  await app.page.getByLabel('Title').fill('Lunches');
  await app.click('Submit');
  await app.shows('#proposals .mark', 'Awaits approval');

  // Nothing but the periodic check tells the page of a rejection.
  ohio.cli('policy', 'reject', 'A', '--reason', 'Too narrow');
  await app.page.clock.fastForward(15_000);
  await app.shows('#proposals .mark', 'Not applied');
  await app.picture('rejected');

  await app.click('Edit this draft');
  await app.page.getByLabel('Title').fill('Meals and snacks');
  await app.click('Submit');
  await app.shows('#proposals .mark', 'Awaits approval');
  ohio.approve('A');
  await app.shows('#proposals .mark', 'Applied');
  await app.shows('#policies h3', 'Meals and snacks');
  await app.shows('#error', '');
}

async function twoTabs(ohio, initScript) {
  await ohio.create('A', { title: 'Meals' });
  const first = await App.start([(await ohio.networkEditor('ann')).websocket], initScript);
  await first.click('Edit A');
  const second = await first.newTab();
  await second.shows('#offices', 'Waiting for another tab to close');

  await first.page.getByLabel('Title').fill('Lunches');
  await first.shows('#saved', 'Saved in this browser');
  await first.page.close();
  await second.shows('#unsent', 'To submit: Title');
  await second.shows('#error', '');
}

/** A page that is neither HTTPS nor localhost has no Web Locks. */
function twoTabsOnPlainHttp(ohio) {
  return twoTabs(ohio, () => delete Navigator.prototype.locks);
}

await main({ rejection, twoTabs, twoTabsOnPlainHttp, offlineDraft, erasure, slashInId, amendmentAndConflict, restoreAndRevocation });
