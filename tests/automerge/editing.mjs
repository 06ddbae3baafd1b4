// Scenarios for the stock client in Node.js. They run in a directory below the packages of package.json.

import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { becomes, control, eventually, main, repository } from './harness.mjs';

copyFileSync(`${repository}/tests/automerge/client.mjs`, 'client.mjs');
copyFileSync(`${repository}/tests/automerge/typist.mjs`, 'typist.mjs');
copyFileSync(`${repository}/tests/releases/0.6.0.automerge/carry-over.mjs`, 'carry-over.mjs');

class Client {
  /** Starts a client, and waits until it has a document. Clients with the same name use the same storage. */
  static async start(name, url) {
    const client = new Client();
    client.process = fork('client.mjs', url ? [name, url] : [name], { stdio: ['ignore', 2, 2, 'ipc'] });
    client.process.on('exit', () => ok(client.process.killed, `the client ${name} crashed`));
    await once(client.process, 'message');
    await eventually(() => client.call('url'));
    return client;
  }

  async call(...command) {
    this.process.send(command);
    const [{ result, error }] = await once(this.process, 'message');
    if (error) throw new Error(error);
    return result;
  }

  /** Calls `edit` with the policies inside `handle.change`, in the client's process. Returns the change's hash. */
  change(edit, options = {}) {
    return this.call('change', String(edit), options);
  }

  /** Makes a change, and returns the node's outcomes. */
  async submit(edit) {
    const hash = await this.change(edit);
    return eventually(async () => (await this.call('document')).edits[hash].outcomes);
  }

  async title(id) {
    return (await this.call('document')).policies[id].terms.title;
  }

  async becomesEqualTo(office) {
    await eventually(async () => {
      const { url, bytes } = await office.download();
      const copy = await this.call('document');
      delete copy.edits;
      strictEqual(await this.call('url'), url);
      strictEqual(await this.call('unanswered'), 0);
      deepStrictEqual(copy, await this.call('load', [...bytes]));
    });
  }

  async kill() {
    this.process.kill('SIGKILL');
    await once(this.process, 'exit');
  }
}

const summary = (outcomes) => outcomes.map(({ policy, field, outcome }) => `${policy} ${field} ${outcome}`).sort();

async function replication(ohio, texas) {
  const delivered = {};
  const webhook = createServer(async (request, response) => {
    const payload = JSON.parse(await text(request)).data['fasti:payload'];
    if (payload) delivered[payload.policy_id] = payload;
    response.end();
  });
  await once(webhook.listen(0, '127.0.0.1'), 'listening');
  texas.cli('subscription', 'add', 'CRM', `http://127.0.0.1:${webhook.address().port}/`, '--kind', 'webhook');
  await ohio.create('A', { title: 'Meals', description: 'Pay 5. Ask HR.', tags: ['travel'] });

  const ann = await Client.start('ann', await ohio.editor('ann'));
  const outcomes = [
    ...(await ann.submit(({ A }) => (A.terms.start_date = '2024-05-01'))),
    ...(await ann.submit(({ A }) => (A.terms.description = 'Pay 7. Ask HR.'))),
    ...(await ann.submit(({ A }) => A.terms.tags.push('food'))),
  ];
  deepStrictEqual(summary(outcomes), ['A description applied', 'A start_date applied', 'A tags applied']);
  await ann.submit((policies) => (policies.B = { terms: { title: 'Lodging', start_date: '2025-01-01' } }));

  for (const expected of [
    { policy_id: 'A', title: 'Meals', start_date: '2024-05-01', description: 'Pay 7. Ask HR.', tags: ['travel', 'food'] },
    { policy_id: 'B', title: 'Lodging', start_date: '2025-01-01' },
  ]) {
    const id = expected.policy_id;
    await becomes(() => texas.terms(id), expected);
    await becomes(() => Object.fromEntries(Object.keys(expected).map((name) => [name, delivered[id][name]])), expected);
  }
  const authors = async (id) => (await texas.history(id)).map(({ name, person }) => `${name} ${person ?? '(token)'}`).sort();
  deepStrictEqual(await authors('A'), ['Ohio (token)', 'Ohio ann', 'Ohio ann', 'Ohio ann']);
  deepStrictEqual(await authors('B'), ['Ohio ann']);
  await ann.becomesEqualTo(ohio);
}

async function recovery(ohio) {
  for (const id of ['A', 'B', 'C', 'D', 'GONE']) await ohio.create(id, { title: 'Old', limits: { meals: 5, taxi: 9 } });
  const url = await ohio.editor('ann');
  const writes = async (id) => (await ohio.history(id)).filter(({ person }) => person === 'ann');

  // The client restarts with an unanswered edit.
  let ann = await Client.start('ann', url);
  await control('kill Ohio');
  await ann.change(({ A }) => (A.terms.title = 'Offline'));
  await ann.kill();
  ann = await Client.start('ann', url);
  strictEqual(await ann.call('unanswered'), 1);
  await control('start Ohio');
  await ann.becomesEqualTo(ohio);
  strictEqual(await ann.title('A'), 'Offline');

  // The node dies around the time that it receives an edit, and again right after it has written one.
  await ann.change(({ A }) => (A.terms.title = 'Sent'));
  await control('kill Ohio');
  await control('start Ohio');
  await ann.becomesEqualTo(ohio);
  await ann.change(({ A }) => (A.terms.title = 'Written'));
  await becomes(async () => (await ohio.terms('A')).title, 'Written');
  await control('kill Ohio');
  await control('start Ohio');
  await ann.becomesEqualTo(ohio);
  strictEqual((await writes('A')).length, 3);

  // The document is replaced while the client is offline.
  await ann.kill();
  ann = await Client.start('ann');
  const time = Math.floor(Date.now() / 1000) - 3600;
  await ann.change(({ B }) => (B.terms.title = 'First'), { time: time - 60 });
  await ann.change(({ B }) => {
    B.terms.title = 'Second';
    B.terms.limits.meals = 6;
    delete B.terms.limits.taxi;
  }, { time });
  await ann.change(({ C, GONE }) => {
    C.terms.title = GONE.terms.title = 'Mine';
    C.terms.budget = 100;
  });
  await ann.change(({ D }) => Object.assign(D.terms, { title: 'Amended', 'fasti:from': '2090-01-01' }));
  await ann.change((policies) => {
    policies.NEW = { terms: { start_date: '2025-01-01' } };
    delete policies.A;
  });
  await ann.kill();
  await ohio.update('C', { title: 'Theirs' });
  await ohio.erase('GONE');

  ann = await Client.start('ann', url);
  await ann.becomesEqualTo(ohio);
  deepStrictEqual(await ann.call('returned'), [
    { policy: 'C', path: ['title'], value: 'Mine', reason: 'the field has changed' },
    { policy: 'GONE', path: ['title'], value: 'Mine', reason: 'the policy no longer exists' },
    { policy: 'D', path: ['title'], value: 'Amended', directives: { 'fasti:from': '2090-01-01' }, reason: 'the edit is dated or proposed' },
    { policy: 'NEW', path: ['start_date'], value: '2025-01-01', reason: 'the policy is new' },
  ]);
  const { policies } = await ann.call('document');
  deepStrictEqual(Object.keys(policies).sort(), ['A', 'B', 'C', 'D']);
  deepStrictEqual([policies.B.terms.title, policies.B.terms.limits], ['Second', { meals: 6 }]);
  deepStrictEqual([policies.C.terms.title, policies.C.terms.budget], ['Theirs', 100]);
  deepStrictEqual((await writes('B')).map(({ changed }) => changed), [time * 1000]);
  for (const [id, count] of Object.entries({ A: 3, C: 1, D: 0 })) strictEqual((await writes(id)).length, count, id);
}

async function isolation(ohio) {
  await ohio.create('OPEN', { title: 'Open' });
  await ohio.create('APPROVED', { title: 'Approved' });
  ohio.approve('APPROVED');
  const ann = await Client.start('ann', await ohio.editor('ann'));
  const bob = await Client.start('bob', await ohio.editor('bob'));
  const reader = await Client.start('reader', ohio.cli('feed', 'automerge').websocket);

  const refused = await ann.submit(({ OPEN }) => (OPEN.terms.end_date = 'SecretDay'));
  deepStrictEqual(summary(refused), ['OPEN end_date not_applied']);
  strictEqual(refused[0].value, 'SecretDay');
  match(refused[0].reason, /end_date/);
  const outside = await ann.submit(({ OPEN }) => (OPEN.standing = 'SecretStanding'));
  deepStrictEqual(outside.map(({ outcome }) => outcome), ['not_applied']);
  deepStrictEqual(summary(await ann.submit(({ APPROVED }) => (APPROVED.terms.title = 'SecretTitle'))), ['APPROVED title pending']);
  const proposed = await ann.submit((policies) => {
    policies.SecretId = { terms: { title: 'SecretProposal', start_date: '2025-01-01', 'fasti:review': 'proposal' } };
  });
  deepStrictEqual([...new Set(proposed.map(({ outcome }) => outcome))], ['pending']);

  // A client that has these later edits would also have received the earlier ones.
  await ann.submit(({ OPEN }) => (OPEN.terms.title = 'PublicTitle'));
  await bob.submit(({ OPEN }) => (OPEN.terms.budget = 1));
  for (const client of [ann, bob, reader]) {
    await client.becomesEqualTo(ohio);
    deepStrictEqual((await client.call('document')).policies.APPROVED.pending, ['title']);
    const history = await client.call('savedHistory');
    ok(history.includes('PublicTitle'));
    for (const secret of ['SecretDay', 'SecretStanding', 'SecretTitle', 'SecretId', 'SecretProposal']) {
      strictEqual(history.includes(secret), client === ann, secret);
    }
  }
}

async function readOnly(ohio) {
  await ohio.create('A', { title: 'Meals' });
  const { id, websocket } = ohio.cli('feed', 'automerge');
  const finding = () => ohio.cli('doctor').checks.find((check) => check.id === 'automerge_edits');
  const reader = await Client.start('reader', websocket);
  ok(!JSON.stringify(finding() ?? {}).includes(id));

  await reader.change((policies) => {
    policies.A.terms.title = 'Scribble';
    policies.B = { terms: { start_date: '2025-01-01' } };
  });
  await eventually(() => match(JSON.stringify(finding()), new RegExp(id)));
  ok(finding().status !== 'ok');
  await eventually(async () => match((await reader.call('document')).edits.stopped.reason, /read-only/));
  await ohio.update('A', { budget: 1 });
  await becomes(async () => (await reader.call('document')).policies.A.terms.budget, 1);
  strictEqual((await ohio.terms('A')).title, 'Meals');
  strictEqual((await ohio.history('A')).length, 2);
  await rejects(ohio.terms('B'), /404/);
}

async function typing(ohio) {
  const { connect } = await import(`${process.cwd()}/typist.mjs`);
  await ohio.create('A', { description: 'Meals cost . Ask HR. Taxis cost .', steps: ['Ask'] });
  const users = [
    { name: 'ann', keys: '1250 dollars a day', caret: (shown) => shown.indexOf('.') },
    { name: 'bob', keys: 'too much, so walk', caret: (shown) => shown.lastIndexOf('.') },
  ];
  for (const user of users) user.client = await connect(await ohio.editor(user.name));
  const pushed = ({ name, keys }) => [...keys].map((_, number) => `${name} ${number}`);

  await Promise.all(users.map(async (user) => {
    const { name, keys, caret, client } = user;
    for (const [number, key] of [...keys].entries()) {
      client.change(({ A: { terms } }) => {
        const shown = String(terms.description);
        terms.description = shown.slice(0, caret(shown)) + key + shown.slice(caret(shown));
        terms[name] = String(terms[name] ?? '') + key;
        terms[`${name}_count`] = number;
        terms.steps.push(pushed(user)[number]);
      });
      // The answers to earlier keys cross this one.
      if (Math.random() < 0.7) client.deliver();
      deepStrictEqual(client.shown(), client.loaded());
      strictEqual(client.shown().A.terms[name], keys.slice(0, number + 1));
      await sleep(Math.random() * 700);
      if (Math.random() < 0.3) client.deliver();
    }
  }));

  await eventually(async () => {
    users.forEach(({ client }) => client.deliver());
    deepStrictEqual(users.map(({ client }) => client.unanswered()), [0, 0]);
    for (const { client } of users) deepStrictEqual(client.shown().A.terms, await ohio.terms('A'));
  });
  const terms = await ohio.terms('A');
  strictEqual(terms.description, 'Meals cost 1250 dollars a day. Ask HR. Taxis cost too much, so walk.');
  for (const user of users) {
    strictEqual(terms[user.name], user.keys);
    deepStrictEqual(terms.steps.filter((step) => step.startsWith(user.name)), pushed(user));
  }
}

/** An offline device's values have lower counters than the ones that they replace on the user's other screen. */
async function devices(ohio) {
  await ohio.create('A', { title: 'Old', limit: 0, steps: ['Ask'] });
  const url = await ohio.editor('ann');
  await (await Client.start('laptop', url)).kill();
  const phone = await Client.start('phone', url);
  await phone.submit(({ A }) => (A.terms.description = 'Keep receipts. '.repeat(20)));
  await ohio.update('A', { title: 'Theirs', limit: 1, steps: ['Plan'], note: 'Theirs', tags: 'Theirs' });
  await phone.becomesEqualTo(ohio);
  await phone.kill();

  const offline = await Client.start('laptop');
  await offline.change(({ A }) => {
    Object.assign(A.terms, { title: 'Mine', limit: 2, description: 'Mine.', note: 'Mine', tags: ['Mine'] });
    A.terms.steps[0] = 'Mine';
  }, { time: 0 });
  await offline.kill();
  for (const name of ['laptop', 'phone']) await (await Client.start(name, url)).becomesEqualTo(ohio);
  const { title, limit, description, note, tags, steps } = await ohio.terms('A');
  deepStrictEqual([title, limit, description, note, tags, steps], ['Mine', 2, 'Mine.', 'Mine', ['Mine'], ['Mine']]);
}

await main({ replication, recovery, isolation, readOnly, typing, devices });
