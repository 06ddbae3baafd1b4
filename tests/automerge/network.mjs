// Scenarios for the network's document with the stock client. They run in a directory below the packages of package.json.

import { deepStrictEqual, match, notStrictEqual, ok, strictEqual } from 'node:assert';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { becomes, control, eventually, main, runCodeOf } from './harness.mjs';

// Packages resolve from the directory of the file that imports them.
writeFileSync(
  'packages.mjs',
  `export * as Automerge from '@automerge/automerge';
   export { Repo } from '@automerge/automerge-repo';
   export { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';`,
);
const { Automerge, Repo, WebSocketClientAdapter } = await import(`${process.cwd()}/packages.mjs`);

const RETRY_MS = 200;
const RULES = Array.from({ length: 20 }, (_, at) => `Rule ${at + 1} applies to all staff.`).join(' ');
const wording = (amount) => `Pay ${amount} dollars. Ask Ann.\n\n${RULES}`;
const plain = (value) => JSON.parse(JSON.stringify(value));
const headsOf = (doc) => Automerge.getHeads(doc).toSorted();

/** A stock repo that counts the messages of its offices. */
class Client {
  repo = new Repo({});
  messages = 0;

  async connect({ websocket, document }) {
    const adapter = new WebSocketClientAdapter(websocket, RETRY_MS);
    adapter.on('message', () => (this.messages += 1));
    this.repo.networkSubsystem.addNetworkAdapter(adapter);
    await eventually(() => ok(adapter.remotePeerId));
    this.handle ??= await this.repo.find(document);
    return adapter;
  }

  get policy() {
    return this.handle.doc().policies.A;
  }

  get text() {
    return String(this.policy.terms.description);
  }

  hasHeadsOf(office) {
    return eventually(async () => deepStrictEqual(headsOf(this.handle.doc()), await office.networkHeads(Automerge)));
  }

  /** Fails if messages never stop for a second. */
  becomesQuiet() {
    return eventually(async () => {
      const before = this.messages;
      await sleep(1000);
      strictEqual(this.messages, before);
    });
  }

  draft() {
    return new Draft(this.handle);
  }
}

class Draft {
  constructor(shared) {
    this.document = shared.url;
    this.handle = new Repo({}).clone(shared);
    this.base = Automerge.getHeads(this.handle.doc());
  }

  write(text, message) {
    this.handle.change((doc) => (doc.policies.A.terms.description = new Automerge.ImmutableString(text)), { message });
    return this;
  }

  async submit({ submit }) {
    const request = { method: 'POST', headers: { connection: 'close' }, body: Automerge.saveSince(this.handle.doc(), this.base) };
    const response = await fetch(`${submit}&document=${this.document}&draft=${this.handle.url}`, request);
    return { status: response.status, ...(await response.json()) };
  }
}

const editWarnings = (office) => readFileSync(office.log, 'utf8').split('\n').filter((line) => line.includes('has changed its synced copy'));
const editFinding = (office) => office.cli('doctor').checks.find(({ id }) => id === 'automerge_edits');

/** Publishes the policy A, and returns Ann's URL at each office. */
async function prepare(...offices) {
  await offices[0].create('A', { title: 'Travel', description: wording(100) });
  const urls = [];
  for (const office of offices) {
    await eventually(() => office.terms('A'));
    urls.push(await office.networkEditor('ann'));
  }
  return urls;
}

async function moving(ohio, texas) {
  const started = Math.floor(Date.now() / 1000);
  const [atOhio, atTexas] = await prepare(ohio, texas);
  strictEqual(atOhio.document, atTexas.document);
  const client = new Client();
  const first = await client.connect(atOhio);
  const draft = client.draft().write(wording(120), 'Act 12');
  const { outcomes } = await draft.submit(atOhio);
  deepStrictEqual(outcomes.map(({ field, outcome }) => [field, outcome]), [['terms/description', 'applied']]);
  await becomes(() => client.text, wording(120));

  // A colleague reverts the edit at the other office, which then recognizes a retry, and names the field that differs.
  first.disconnect();
  await becomes(async () => (await texas.terms('A')).description, wording(120));
  await texas.update('A', { description: wording(100) });
  await client.connect(atTexas);
  await becomes(() => client.text, wording(100));
  const [repeated, ...differing] = (await draft.submit(atTexas)).outcomes;
  deepStrictEqual(repeated, { policy: 'A', outcome: 'already_written', entry: outcomes[0].entry });
  deepStrictEqual(differing.map(({ field, outcome }) => [field, outcome]), [['terms/description', 'not_applied']]);
  await draft.write(wording(120).replace('Ann', 'Bob'), 'Act 13').submit(atTexas);
  await becomes(() => client.text, wording(100).replace('Ann', 'Bob'));
  for (const office of [ohio, texas]) await client.hasHeadsOf(office);

  const history = Automerge.getHistory(client.handle.doc()).filter(({ snapshot }) => snapshot.policies.A);
  const byAnn = history.filter(({ change }) => JSON.parse(change.message).person === 'ann');
  const described = byAnn.map(({ change, snapshot }) => {
    const { office, reason } = JSON.parse(change.message);
    return [office, reason, String(snapshot.policies.A.terms.description).split('\n')[0]];
  });
  deepStrictEqual(described, [
    ['Ohio', 'Act 12', 'Pay 120 dollars. Ask Ann.'],
    ['Texas', 'Act 13', 'Pay 100 dollars. Ask Bob.'],
  ]);
  ok(history.every(({ change }) => change.time >= started && change.time <= Date.now() / 1000 + 1));
}

async function partition(ohio, texas) {
  const [atOhio, atTexas] = await prepare(ohio, texas);
  const client = new Client();
  const adapters = [await client.connect(atOhio), await client.connect(atTexas)];
  notStrictEqual(adapters[0].remotePeerId, adapters[1].remotePeerId);

  // One draft goes to both sides.
  await control('partition');
  const draft = client.draft().write(wording(200));
  for (const url of [atOhio, atTexas]) strictEqual((await draft.submit(url)).outcomes[0].outcome, 'applied');
  await control('heal');
  for (const office of [ohio, texas, ohio]) await client.hasHeadsOf(office);
  strictEqual(client.text, wording(200));
  strictEqual(Automerge.getConflicts(client.policy.terms, 'description'), undefined);
  deepStrictEqual((await ohio.get('/v1/conflicts')).conflicts, []);

  // Each side gets another amount, and the client has changes that either office lacks.
  await control('partition');
  await ohio.update('A', { description: wording(250) });
  await texas.update('A', { description: wording(1200) });
  await eventually(() => ok(Automerge.getConflicts(client.policy, 'version')));
  await client.becomesQuiet();
  strictEqual((await ohio.terms('A')).description, wording(250));
  notStrictEqual(String(await ohio.networkHeads(Automerge)), String(await texas.networkHeads(Automerge)));
  const early = client.draft();
  early.handle.change((doc) => (doc.policies.A.terms.budget = 5));
  strictEqual((await early.submit(atTexas)).status, 409);

  await control('heal');
  await eventually(() => strictEqual(Automerge.getConflicts(client.policy, 'version'), undefined));
  for (const office of [ohio, texas]) await client.hasHeadsOf(office);
  const values = Object.values(Automerge.getConflicts(client.policy.terms, 'description'));
  deepStrictEqual(values.map(String).toSorted(), [wording(1200), wording(250)]);
  strictEqual(client.text, (await ohio.terms('A')).description);
  deepStrictEqual((await early.submit(atTexas)).outcomes.map(({ field }) => field), ['terms/budget']);
  await client.becomesQuiet();

  // The client has only held other offices' changes.
  for (const office of [ohio, texas]) deepStrictEqual([editWarnings(office), editFinding(office)], [[], undefined]);
}

async function editedHandle(ohio) {
  await ohio.create('A', { budget: 1 });
  const url = await (await ohio.request('POST', '/v1/automerge/urls?edit=true&name=laptop')).json();
  const clients = [new Client(), new Client()];
  for (const client of clients) await client.connect(url);

  for (const budget of [777, 778]) {
    for (const client of clients) client.handle.change((doc) => (doc.policies.A.terms.budget = budget));
    await clients[0].becomesQuiet();
  }
  await eventually(() => match(JSON.stringify(editFinding(ohio)), /laptop/));
  await becomes(() => editWarnings(ohio).map((line) => /WARN.*laptop/.test(line)), [true]);
  strictEqual((await ohio.terms('A')).budget, 1);

  // The client still follows the document.
  await ohio.update('A', { title: 'Trips' });
  await becomes(() => clients[0].policy.terms.title, 'Trips');
}

async function crash(ohio) {
  // The stock client throws when its connection fails in any other way than a refusal.
  process.on('uncaughtException', (error) => {
    if (error.code !== 'ECONNRESET') throw error;
  });
  const [url] = await prepare(ohio);
  const client = new Client();
  await client.connect(url);
  const draft = client.draft().write(wording(120));
  await draft.submit(url);

  await control('kill Ohio');
  await control('start Ohio');
  strictEqual((await draft.submit(url)).outcomes[0].outcome, 'already_written');
  await ohio.update('A', { title: 'Trips' });
  await becomes(() => plain(client.policy.terms).title, 'Trips');
  await client.hasHeadsOf(ohio);

  // An edit of the synced handle goes nowhere, and a draft of that handle says so.
  client.handle.change((doc) => (doc.policies.A.terms.budget = 1));
  await client.becomesQuiet();
  strictEqual((await ohio.terms('A')).budget, undefined);
  const refusal = await client.draft().write(wording(130)).submit(url);
  strictEqual(refusal.status, 409);
  match(refusal.detail, /synced document/);
}

/** Runs the code of the reference, which needs no other package. */
async function reference(ohio) {
  await ohio.create('2016/679', { description: wording(100) });
  await ohio.create('GONE', {});
  const urls = ohio.cli('feed', 'automerge', '--edit');
  const { printed } = await runCodeOf('docs/reference/network-document.md', urls);

  const terms = await ohio.terms('2016/679');
  deepStrictEqual([terms.budget, terms.description], [300000, wording(150)]);
  await ohio.eraseFromNetwork('GONE');
  await becomes(() => printed.at(-1), ['Switch to', await ohio.networkDocument(), 'and delete', urls.document]);
}

await main({ moving, partition, editedHandle, crash, reference });
