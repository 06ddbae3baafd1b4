// Release 0.7's example app, which follows that release's guide, while its offices upgrade to another document format.

import { deepStrictEqual, notStrictEqual, strictEqual } from 'node:assert';
import { cpSync } from 'node:fs';
import { newProfile, serveApp } from './browser.mjs';
import { becomes, control, eventually, main, repository } from './harness.mjs';

// The current example has all of that app's packages.
cpSync(`${repository}/tests/releases/0.7.0.automerge`, 'app', { recursive: true });
cpSync(`${repository}/examples/automerge/node_modules`, 'app/node_modules', { recursive: true, verbatimSymlinks: true });

async function openApp(office, user) {
  const { websocket } = await office.networkEditor(user);
  const page = await (await newProfile()).newPage();
  await page.goto(await serveApp('app', [websocket]));
  return page;
}

function shows(page, selector, ...expected) {
  return becomes(() => page.locator(selector).allTextContents(), expected);
}

async function draftTitle(page, title) {
  await page.getByRole('button', { name: 'Edit A' }).click();
  await page.getByLabel('Title').fill(title);
}

async function submitTitle(page, title) {
  await draftTitle(page, title);
  await page.getByRole('button', { name: 'Submit' }).click();
  await shows(page, '#outcomes .mark', 'Applied');
}

/** Waits until the app has stored the document that its office serves in this format. */
function follows(page, office, format) {
  return eventually(async () => {
    const { automerge } = await office.get('/v1/status');
    strictEqual(automerge.format, format);
    strictEqual(await page.evaluate("localStorage.getItem('document')"), automerge.document);
    return automerge.document;
  });
}

async function upgrade(office) {
  await control(`kill ${office.name}`);
  await control(`upgrade ${office.name}`);
}

async function rollingUpgrade(ohio, texas) {
  await ohio.create('A', { title: 'Meals', description: 'Staff may claim 40 dollars a day. '.repeat(20) });
  const ann = await openApp(ohio, 'ann');
  const bob = await openApp(texas, 'bob');
  const oldDocument = await follows(ann, ohio, 1);
  await shows(bob, '#policies h3', 'Meals');

  // Each app can edit, and shows the other's edit, while the offices serve different documents.
  await upgrade(ohio);
  notStrictEqual(await follows(ann, ohio, 2), oldDocument);
  await submitTitle(ann, 'Meals and drinks');
  await shows(bob, '#policies h3', 'Meals and drinks');
  await submitTitle(bob, 'Meals and snacks');
  await shows(ann, '#policies h3', 'Meals and snacks');
  strictEqual(await follows(bob, texas, 1), oldDocument);

  // An unsent draft cannot be submitted after the upgrade. The app says so, and keeps its values.
  await draftTitle(bob, 'Food');
  await upgrade(texas);
  strictEqual(await follows(bob, texas, 2), await follows(ann, ohio, 2));
  await bob.locator('#replaced').waitFor();
  strictEqual(await bob.getByLabel('Title').inputValue(), 'Food');

  bob.once('dialog', (dialog) => dialog.accept());
  await bob.getByRole('button', { name: 'Discard' }).click();
  await submitTitle(bob, 'Food');
  await shows(ann, '#policies h3', 'Food');
  await eventually(async () => deepStrictEqual((await ohio.get('/v1/status')).automerge, (await texas.get('/v1/status')).automerge));
  for (const page of [ann, bob]) await shows(page, '#error', '');
}

await main({ rollingUpgrade });
