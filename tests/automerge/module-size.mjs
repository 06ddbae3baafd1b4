// Scenarios with a large document or a large draft.

import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { becomes, control, main } from './harness.mjs';
import { connect, editorUrls } from './module.mjs';

const WORDS = 'the each staff club office manager school parent must may submit approve review pay claim report keep grant receipt within days'.split(' ');
const POLICIES_PER_REQUEST = 50;

/** An app in a process of its own, so that its memory is its own. */
const APP = `
import { connect } from './packages.mjs';

const calendar = await connect(process.env.WEBSOCKET);
const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();

const draft = calendar.draft();
draft.change(({ policies: { P0 } }) => (P0.terms.description += ' Ask Ann.'));
await draft.submit();
await calendar.close();

const count = Object.keys(calendar.policies).length;
const cost = { cpuSeconds: (userCPUTime + systemCPUTime) / 1e6, megabytes: Math.round(maxRSS * 1.024e-3) };
console.log(JSON.stringify({ count, text: calendar.policies.P0.terms.description, cost }));`;

/** A policy's text, which differs from every other policy's. Its first sentence has the amount. */
function textOf(number, bytes, amount = 100) {
  // Lehmer's generator.
  let state = number + 1;
  const word = () => WORDS[(state = (state * 48_271) % 2_147_483_647) % WORDS.length];

  let text = `Pay ${amount} dollars.`;
  while (text.length < bytes) text += `\n\nThen ${Array.from({ length: 14 }, word).join(' ')}.`;
  return text;
}

/** Publishes each text, as a pair of its policy's number and itself. */
async function publish(office, texts) {
  for (let first = 0; first < texts.length; first += POLICIES_PER_REQUEST) {
    const batch = texts.slice(first, first + POLICIES_PER_REQUEST).map(([number, description]) => ({
      type: 'policy_start',
      payload: { policy_id: `P${number}`, title: `Funding for the clubs of district ${number}`, start_date: '2090-04-01', description },
    }));
    await office.request('POST', '/v1/publish', batch);
  }
}

function publishPolicies(office, count, bytes) {
  return publish(office, Array.from({ length: count }, (_, number) => [number, textOf(number, bytes)]));
}

/** Restarts the node, opens an app that edits P0, and returns the cost of its connecting. */
async function openApp(office, count, text) {
  const [websocket] = await editorUrls('P0', office);
  await control(`stop ${office.name}`);
  await control(`start ${office.name}`);

  const env = { ...process.env, WEBSOCKET: websocket };
  const { stdout } = await promisify(execFile)('node', ['--input-type=module', '--eval', APP], { env });
  const { cost, ...shown } = JSON.parse(stdout);
  console.error(cost);
  deepStrictEqual(shown, { count, text: `${text} Ask Ann.` });
  return cost;
}

async function twoThousandPolicies(ohio) {
  await publishPolicies(ohio, 2000, 5000);
  const { megabytes } = await openApp(ohio, 2000, textOf(0, 5000));
  ok(megabytes < 400, `${megabytes} MB`);
}

async function tenThousandPolicies(ohio) {
  await publishPolicies(ohio, 10_000, 5000);
  const { megabytes } = await openApp(ohio, 10_000, textOf(0, 5000));
  ok(megabytes < 1000, `${megabytes} MB`);
}

/** As whole strings, its versions would take the app 300 MB more. */
async function oldPolicy(ohio) {
  await publish(ohio, Array.from({ length: 3000 }, (_, edit) => [0, textOf(0, 20_000, edit + 1)]));
  const { megabytes } = await openApp(ohio, 1, textOf(0, 20_000, 3000));
  ok(megabytes < 250, `${megabytes} MB`);
}

async function largeDraft(ohio) {
  await publishPolicies(ohio, 128, 20_000);
  const calendar = await connect(await editorUrls('P127', ohio));
  await becomes(() => Object.keys(calendar.policies).length, 128);

  function replaceInAll(draft, word, replacement) {
    draft.change(({ policies }) => {
      for (const { terms } of Object.values(policies)) terms.description = terms.description.replace(word, replacement);
    });
  }
  async function submitAll(draft, amount) {
    const { outcomes } = await draft.submit();
    deepStrictEqual(outcomes.map(({ outcome }) => outcome), Array(128).fill('applied'));
    for (let number = 0; number < 128; number += 1) strictEqual(calendar.policies[`P${number}`].terms.description, textOf(number, 20_000, amount));
  }

  const once = calendar.draft();
  replaceInAll(once, '100', '150');
  await submitAll(once, 150);

  // Together, these two changes exceed a draft's 4 MiB.
  const twice = calendar.draft();
  replaceInAll(twice, '150', '200');
  replaceInAll(twice, '200', '250');
  await submitAll(twice, 250);
}

await main({ twoThousandPolicies, tenThousandPolicies, oldPolicy, largeDraft });
