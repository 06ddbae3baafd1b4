// The previous release's example app and client module, open in a browser while their offices upgrade.

import { deepStrictEqual, strictEqual } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { newProfile, serveApp } from './browser.mjs';
import { becomes, control, eventually, main, repository } from './harness.mjs';

// The current examples have all of their packages. The app's link to the client is relative, so it gets the released one.
for (const example of ['javascript', 'automerge']) {
  cpSync(`${process.env.FASTI_MANUAL}/examples/${example}`, example, { recursive: true });
  cpSync(`${repository}/examples/${example}/node_modules`, `${example}/node_modules`, { recursive: true, verbatimSymlinks: true });
}
execFileSync('npm', ['run', '--silent', 'build'], { cwd: 'javascript', stdio: ['ignore', 2, 2] });

async function openApp(office, user) {
  const { websocket } = await office.networkEditor(user);
  const page = await (await newProfile()).newPage();
  await page.goto(await serveApp('automerge', [websocket]));
  return page;
}

function shows(page, selector, ...expected) {
  return becomes(() => page.locator(selector).allTextContents(), expected);
}

async function draftTitle(page, title) {
  await page.getByRole('button', { name: 'Edit A', exact: true }).click();
  await page.getByLabel('Title').fill(title);
}

async function submit(page, name = 'Submit') {
  await page.getByRole('button', { name, exact: true }).click();
  await shows(page, '#outcomes .mark', 'Applied');
}

function isConnected(page) {
  const states = async () => (await page.locator('#offices .mark').allTextContents()).map((mark) => mark.split(': ')[1]);
  return becomes(states, ['Connected']);
}

/**
 * The user writes a draft while her office is down for its upgrade. The new release's document has another format and ID, so the app
 * offers her values, and she submits them.
 */
async function editAcrossUpgrade(page, office, title) {
  await control(`kill ${office.name}`);
  await draftTitle(page, title);
  await control(`upgrade ${office.name}`);
  await isConnected(page);
  await shows(page, '#replaced .text', title);
  await submit(page, 'Submit these changes');
}

async function rollingUpgrade(ohio, texas) {
  await ohio.create('A', { title: 'Meals', description: 'Staff may claim 40 dollars a day. '.repeat(20) });
  const ann = await openApp(ohio, 'ann');
  const bob = await openApp(texas, 'bob');
  const bothShow = (title) => Promise.all([ann, bob].map((page) => shows(page, '#policies h3', title)));
  await bothShow('Meals');

  await editAcrossUpgrade(ann, ohio, 'Meals and drinks');
  await bothShow('Meals and drinks');

  // Texas still runs the previous release.
  await draftTitle(bob, 'Meals and snacks');
  await submit(bob);
  await bothShow('Meals and snacks');

  await editAcrossUpgrade(bob, texas, 'Food');
  await bothShow('Food');

  for (const office of [ohio, texas]) {
    strictEqual((await office.terms('A')).title, 'Food');
    deepStrictEqual((await office.get('/v1/conflicts')).conflicts, []);
  }
  await eventually(async () => deepStrictEqual((await ohio.get('/v1/status')).automerge, (await texas.get('/v1/status')).automerge));
  for (const page of [ann, bob]) await shows(page, '#error', '');
}

await main({ rollingUpgrade });
