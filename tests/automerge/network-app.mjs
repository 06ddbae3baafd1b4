// Scenarios for the browser app in examples/automerge, in Chromium.

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { newProfile, serveApp } from './browser.mjs';
import { becomes, control, eventually, main, repository } from './harness.mjs';

const SECTIONS = Array.from({ length: 60 }, (_, at) => {
  const number = at + 1;
  return `## Section ${number}\n\nStaff may claim up to ${number * 10} dollars under section ${number}. Receipts go to the finance office within ${number} days.`;
});
const TEXT = SECTIONS.join('\n\n');

class App {
  static async start(urls) {
    const app = new App();
    app.page = await (await newProfile()).newPage();
    await app.page.goto(await serveApp(`${repository}/examples/automerge`, urls));
    return app;
  }

  shows(selector, ...expected) {
    return becomes(() => this.page.locator(selector).allTextContents(), expected);
  }

  click(name) {
    return this.page.getByRole('button', { name }).click();
  }

  get editor() {
    return this.page.getByRole('textbox', { name: 'Text' });
  }

  async reload() {
    await this.shows('#saved', 'Saved in this browser');
    await this.page.reload();
  }

  /** Saves a screenshot if FASTI_PAGE_PICTURES names a directory. */
  async picture(name) {
    const directory = process.env.FASTI_PAGE_PICTURES;
    if (directory) await this.page.screenshot({ path: `${directory}/automerge-${name}.png`, fullPage: true });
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
  await app.shows('#connection', 'Offline');
  await app.click('Edit A');
  const added = SECTIONS.map((section) => section.replace('Section', 'Annex').replaceAll('Staff may claim', 'Contractors may bill')).join('\n\n');
  const typed = '\n\nQuestions go to Dr. Ng in the café 🙂.';
  await app.editor.press('Control+End');
  await app.page.keyboard.insertText(`\n\n${added}`);
  await app.editor.pressSequentially(typed);
  await app.click('Submit');
  await app.shows('#refusal', 'Your draft is kept. It was not submitted: the office is unreachable.');
  const colleagues = TEXT.replace('up to 300 dollars', 'up to 350 dollars');
  await texas.update('A', { description: colleagues });
  await becomes(() => delivered.length, 1);

  await app.reload();
  await app.shows('#policies h3', 'Expenses');
  await app.editor.press('Control+Home');
  await app.editor.pressSequentially('# Expenses\n\n');
  await app.page.getByLabel('Office').selectOption({ index: 1 });
  await app.shows('#connection', 'Connected');
  await app.shows('#policies .text', colleagues);
  await app.page.getByLabel('Reason').fill('Board decision 12');
  await app.picture('draft');
  const entries = (await texas.history('A')).length;
  await app.click('Submit');

  const merged = `# Expenses\n\n${colleagues}\n\n${added}${typed}`;
  await app.shows('#outcomes p', 'AppliedA · Text');
  await app.shows('#policies .text', merged);
  await app.shows('#changes li:first-child p:first-child', 'Changed by ann at Texas');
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
  await ohio.create('A', { title: 'Meals' });
  await ohio.create('GONE', { title: 'Secret' });
  const app = await App.start([(await ohio.networkEditor('ann')).websocket]);
  await app.click('Edit A');
  await app.editor.pressSequentially('Pay 5.');

  // A refused value leaves the draft open.
  await app.page.getByLabel('First day').fill('0020-07-01');
  await app.click('Submit');
  await app.shows('#outcomes .mark', 'Not applied');
  await app.page.getByLabel('First day').fill('2024-04-01');

  ohio.cli('event', 'erase', 'policy-GONE', '--yes');
  await app.shows('#policies h3', 'Meals');
  await app.reload();
  await app.page.locator('#replaced').waitFor();
  await app.click('Submit');
  await eventually(async () => match(await app.page.locator('#refusal').textContent(), /has another ID/));
  await app.shows('.cm-content', 'Pay 5.');
  strictEqual((await ohio.terms('A')).description, undefined);

  app.page.once('dialog', (dialog) => dialog.accept());
  await app.click('Discard');
  await app.click('Edit A');
  await app.editor.pressSequentially('Pay 6.');
  await app.page.getByLabel('Canceled').check();
  await app.click('Submit');
  await app.shows('#policies .text', 'Pay 6.');
  await app.shows('#policies .detail', 'A · from 2024-04-01 · canceled');
  await app.shows('#error', '');
}

await main({ offlineDraft, erasure });
