// Scenarios in which the client module follows the network's document.

import { deepStrictEqual, notStrictEqual, ok, rejects, strictEqual, throws } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { becomes, control, eventually, main } from './harness.mjs';
import { Automerge, connect, draftOf, editorUrls, hasPolicies, hasStates, open, storedPolicyIds, summary, termsOn, watch } from './module.mjs';

async function officeBehind(ohio, texas) {
  for (const id of ['GONE', 'A']) await ohio.create(id, {});
  const urls = await editorUrls('A', ohio, texas);
  let calendar = await open(urls);
  await hasStates(calendar, 'connected', 'connected');
  const old = calendar.url;
  const shown = watch(calendar, () => calendar.url);

  await control('partition');
  await ohio.eraseFromNetwork('GONE');
  await hasStates(calendar, 'connected', 'behind');
  await hasPolicies(calendar, 'A');
  const current = calendar.url;

  // The office that is behind is the only one left, and the app reloads.
  await control('kill Ohio');
  await hasStates(calendar, 'offline', 'behind');
  await calendar.close();
  deepStrictEqual(shown, [old, current]);
  calendar = await open(urls.toReversed());
  const shownAfterReload = watch(calendar, () => calendar.url);
  await hasStates(calendar, 'behind', 'offline');
  deepStrictEqual(storedPolicyIds(), ['A']);

  await control('start Ohio');
  await control('heal');
  await hasStates(calendar, 'connected', 'connected');
  deepStrictEqual(shownAfterReload, [current]);
}

/** The app has never seen the replaced document, so it cannot know which of the two is newer. */
async function unknownOrder(ohio, texas) {
  for (const id of ['GONE', 'A']) await ohio.create(id, {});
  const [atOhio, atTexas] = await editorUrls('A', ohio, texas);
  await control('partition');
  await ohio.eraseFromNetwork('GONE');
  await (await open(atOhio)).close();

  const calendar = await open([atTexas, atOhio]);
  const shown = watch(calendar, () => calendar.url);
  await hasStates(calendar, 'other-document', 'connected');
  await control('heal');
  await hasStates(calendar, 'connected', 'connected');
  deepStrictEqual(shown, [await ohio.networkDocument()]);
}

async function restoredOffice(ohio) {
  await ohio.create('A', { budget: 1 });
  const [url] = await editorUrls('A', ohio);
  const calendar = await open(url);
  const early = draftOf(calendar, 'A', ({ terms }) => (terms.owner = 'Ann'));
  ohio.cli('backup', resolve('ohio.backup'));
  await ohio.update('A', { budget: 2 });
  await becomes(() => calendar.policies.A.terms.budget, 2);
  const late = draftOf(calendar, 'A', ({ terms }) => (terms.title = 'Trips'));

  await ohio.restore(resolve('ohio.backup'));
  await becomes(() => calendar.divergence.cause, 'missing-changes');
  deepStrictEqual(calendar.divergence.changes.map(({ message }) => JSON.parse(message).office), ['Ohio']);
  strictEqual(calendar.policies.A.terms.budget, 2);

  await calendar.reset();
  strictEqual(calendar.policies.A.terms.budget, 1);
  strictEqual(calendar.divergence, undefined);
  deepStrictEqual(summary(await early.submit()), ['terms/owner: applied']);
  deepStrictEqual(summary(await late.submit()), ['terms/title: applied']);
  deepStrictEqual(calendar.replacedDrafts.map(({ isLost, unsent }) => [isLost, unsent]), [[true, [{ policy: 'A', path: ['terms', 'budget'], value: 2 }]]]);

  await calendar.close();
  await control('kill Ohio');
  const { budget, owner, title } = (await open(url)).policies.A.terms;
  deepStrictEqual([budget, owner, title], [1, 'Ann', 'Trips']);
}

async function editsAfterRestore(ohio) {
  await ohio.create('A', { budget: 1, limits: { meals: 40, taxis: 20 } });
  await ohio.create('B', { budget: 1 });
  const [url] = await editorUrls('B', ohio);
  let calendar = await open(url);
  await hasPolicies(calendar, 'A', 'B');
  ohio.cli('backup', resolve('ohio.backup'));

  // The office acknowledges an edit and a new policy, and loses both.
  const lost = draftOf(calendar, 'A', ({ terms }) => Object.assign(terms, { budget: 2, limits: { meals: 45 } }));
  lost.change(({ policies }) => (policies.NEW = { terms: { title: 'Parking', start_date: '2090-01-01' } }));
  await lost.submit('Act 12');
  await ohio.restore(resolve('ohio.backup'));

  // Both drafts are cloned from a copy that has the lost changes.
  deepStrictEqual(summary(await draftOf(calendar, 'B', ({ terms }) => (terms.budget = 7)).submit()), ['terms/budget: applied']);
  deepStrictEqual(summary(await draftOf(calendar, 'A', ({ terms }) => (terms.owner = 'Ann')).submit()), ['terms/owner: applied']);
  deepStrictEqual([(await ohio.terms('B')).budget, (await ohio.terms('A')).budget], [7, 1]);
  deepStrictEqual([calendar.policies.B.terms.budget, calendar.policies.A.terms.budget], [7, 2]);

  // The offers outlast the old copy, and a reload.
  await calendar.reset();
  await calendar.close();
  calendar = await open(url);
  deepStrictEqual(Object.keys(calendar.policies), ['A', 'B']);
  const offerOf = (id) => calendar.replacedDrafts.find(({ unsent }) => unsent[0].policy === id);
  deepStrictEqual(new Set(offerOf('A').unsent), new Set([
    { policy: 'A', path: ['terms', 'budget'], value: 2 },
    { policy: 'A', path: ['terms', 'limits', 'meals'], value: 45 },
    { policy: 'A', path: ['terms', 'limits', 'taxis'], value: undefined },
  ]));
  strictEqual(offerOf('A').reason, 'Act 12');

  for (const id of ['A', 'NEW']) await offerOf(id).restore().submit();
  const { budget, limits, owner } = await ohio.terms('A');
  deepStrictEqual([budget, limits, owner, (await ohio.terms('NEW')).title], [2, { meals: 45 }, 'Ann', 'Parking']);
  deepStrictEqual([calendar.replacedDrafts, (await ohio.get('/v1/conflicts')).conflicts], [[], []]);
}

async function draftsThatNeedLostChanges(ohio) {
  await ohio.create('A', { budget: 1 });
  const [url] = await editorUrls('A', ohio);
  let calendar = await open(url);
  await hasPolicies(calendar, 'A');
  ohio.cli('backup', resolve('ohio.backup'));
  await ohio.update('A', { budget: 2 });
  await ohio.create('NEW', { title: 'Parking' });
  await becomes(() => [calendar.policies.A.terms.budget, calendar.policies.NEW.terms.title], [2, 'Parking']);
  await ohio.restore(resolve('ohio.backup'));

  // One draft edits the lost policy, and one undoes the lost change. The third needs neither.
  const ofLostPolicy = draftOf(calendar, 'NEW', ({ terms }) => (terms.fee = 5));
  const undo = draftOf(calendar, 'A', ({ terms }) => (terms.budget = 1));
  const unrelated = draftOf(calendar, 'A', ({ terms }) => (terms.owner = 'Ann'));
  await Promise.all([ofLostPolicy, undo].map((draft) => rejects(draft.submit('Act 12'), { code: 'replaced' })));
  deepStrictEqual(summary(await unrelated.submit()), ['terms/owner: applied']);

  await calendar.close();
  calendar = await open(url);
  const offers = calendar.replacedDrafts;
  deepStrictEqual(offers.map(({ isLost }) => isLost), [true, true, false, false]);
  deepStrictEqual(new Set(offers.slice(2).flatMap(({ unsent }) => unsent)), new Set([
    { policy: 'NEW', path: ['terms', 'fee'], value: 5 },
    { policy: 'A', path: ['terms', 'budget'], value: 1 },
  ]));

  // Restoring all offers in their order gives the result that the users meant.
  for (const offer of offers) await offer.restore().submit(offer.reason);
  const { title, fee } = await ohio.terms('NEW');
  deepStrictEqual([title, fee, (await ohio.terms('A')).budget], ['Parking', 5, 1]);
}

/** The office that has the change is only unreachable, so the offer ends by itself. */
async function resetInPartition(ohio, texas) {
  await ohio.create('A', { budget: 1 });
  const [atOhio, atTexas] = await editorUrls('A', ohio, texas);
  await control('stop Texas');
  await ohio.update('A', { budget: 2 });
  const first = await open(atOhio);
  await becomes(() => first.policies.A.terms.budget, 2);
  await first.close();
  await control('stop Ohio');
  await control('start Texas');

  const calendar = await open(atTexas);
  await hasStates(calendar, 'connected');
  await calendar.reset();
  deepStrictEqual([calendar.policies.A.terms.budget, calendar.replacedDrafts.length], [1, 1]);

  await control('start Ohio');
  await becomes(() => [calendar.policies.A.terms.budget, calendar.replacedDrafts], [2, []]);
}

async function restoredBeforeErasure(ohio) {
  for (const id of ['GONE', 'A']) await ohio.create(id, {});
  const calendar = await connect(await editorUrls('A', ohio));
  ohio.cli('backup', resolve('ohio.backup'));
  await ohio.eraseFromNetwork('GONE');
  await hasPolicies(calendar, 'A');

  await ohio.restore(resolve('ohio.backup'));
  await becomes(() => calendar.divergence.cause, 'other-document');
  deepStrictEqual(Object.keys(calendar.policies), ['A']);
  await calendar.reset();
  deepStrictEqual(Object.keys(calendar.policies), ['A', 'GONE']);
  await hasStates(calendar, 'connected');
}

/** The app has never seen the backup's document, so it takes that for a newer one. */
async function restoredToUnknownDocument(ohio, texas) {
  for (const id of ['GONE', 'A']) await ohio.create(id, {});
  const [url] = await editorUrls('A', ohio, texas);
  ohio.cli('backup', resolve('ohio.backup'));
  await ohio.eraseFromNetwork('GONE');
  await becomes(() => texas.networkDocument(), await ohio.networkDocument());
  const calendar = await connect(url);

  await control('stop Texas');
  await ohio.restore(resolve('ohio.backup'));
  ohio.cli('restore', '--skip-catch-up');
  await hasPolicies(calendar, 'A', 'GONE');
  await control('start Texas');
  await hasPolicies(calendar, 'A');
  await hasStates(calendar, 'connected');
}

/** A second app sees only the office that lacks a change. Its report shows that the first app has had the time for one. */
async function noFalseAlarm(ohio, texas) {
  await ohio.create('A', { budget: 1 });
  const urls = await editorUrls('A', ohio, texas);
  const calendar = await connect(urls);
  const reports = watch(calendar, () => calendar.divergence);
  await hasStates(calendar, 'connected', 'connected');

  await control('partition');
  await ohio.update('A', { budget: 2 });
  await texas.update('A', { title: 'Trips' });
  await becomes(() => [calendar.policies.A.terms.budget, calendar.policies.A.terms.title], [2, 'Trips']);
  ok(calendar.isMixed('A'));
  const both = await open(urls);
  await hasStates(both, 'connected', 'connected');
  await both.close();
  const onlyTexas = await open(urls[1]);
  await becomes(() => onlyTexas.divergence.cause, 'missing-changes');

  await control('heal');
  await becomes(() => onlyTexas.divergence, undefined);
  await becomes(() => calendar.isMixed('A'), false);
  await control('stop Ohio');
  await hasStates(calendar, 'offline', 'connected');
  await control('start Ohio');
  await hasStates(calendar, 'connected', 'connected');
  deepStrictEqual(reports, [undefined]);
}

async function revokedUrl(ohio) {
  await ohio.create('A', {});
  const { id, websocket, submit } = ohio.cli('feed', 'automerge', '--network', '--edit');
  let calendar = await open(websocket);
  draftOf(calendar, 'A', ({ terms }) => (terms.budget = 5));
  ohio.cli('feed', 'remove', id);
  await hasStates(calendar, 'revoked');
  await rejects(calendar.drafts[0].submit(), { code: 'revoked', message: /--edit/ });

  // After a reload, the office refuses the handshake, which makes the stock client throw.
  await calendar.close();
  calendar = await open(websocket);
  await hasStates(calendar, 'revoked');
  deepStrictEqual(calendar.drafts[0].unsent, [{ policy: 'A', path: ['terms', 'budget'], value: 5 }]);

  // An unreachable office would be tried several times in this period.
  await sleep(3000);
  strictEqual((await fetch(submit, { method: 'POST' })).status, 404);
  await rejects(connect(websocket), { code: 'revoked' });
  await rejects(connect(websocket), { code: 'revoked' });
}

async function wrongUrls(ohio) {
  await ohio.create('A', {});
  const readOnly = await connect(ohio.cli('feed', 'automerge', '--network').websocket);
  await rejects(draftOf(readOnly, 'A', ({ terms }) => (terms.budget = 5)).submit(), { code: 'forbidden', message: /--edit/ });
  await rejects(connect(ohio.http), TypeError);

  const [url] = await editorUrls('A', ohio);
  await control('kill Ohio');
  await rejects(connect(url, { signal: AbortSignal.timeout(100) }), { name: 'TimeoutError' });
}

async function busyOffice(ohio) {
  const COUNT = 60;
  const { websocket } = ohio.cli('feed', 'automerge', '--network');
  await control('stop Ohio');
  const early = connect(websocket);
  await control('start Ohio');

  const text = (number) => Array.from({ length: 400 }, (_, at) => `Rule ${at} of policy ${number} applies to all staff.`).join(' ');
  await Promise.all(Array.from({ length: COUNT }, (_, number) => ohio.create(`P${number}`, { description: text(number) })));
  const afterImport = await connect(websocket);
  // The node derives the whole document again.
  ohio.cli('event', 'erase', 'policy-P0', '--yes');
  const duringBuild = await connect(websocket);

  for (const calendar of [await early, afterImport, duringBuild]) {
    await becomes(() => [Object.keys(calendar.policies).length, calendar.policies.P0], [COUNT - 1, undefined]);
    strictEqual(calendar.policies.P7.terms.description, text(7));
  }
}

/** There is no handler for uncaught errors, so any of them fails the scenario. */
async function shutdownAndCrash(ohio) {
  await ohio.create('A', { budget: 1 });
  const calendar = await connect(await editorUrls('A', ohio));

  // The event loop is blocked until the node has stopped, so the update and the close frame arrive together.
  const isRunning = () => spawnSync(process.env.FASTI_PROGRAM, ['status', '--dir', ohio.dir]).status === 0;
  ohio.cli('policy', 'publish', 'policy_update', '--policy', 'A', '--data', '{"budget": 2}');
  while (ohio.cli('status').automerge.state !== 'current');
  const stopped = control('stop Ohio');
  while (isRunning());
  await stopped;
  await hasStates(calendar, 'offline');

  await control('start Ohio');
  await ohio.update('A', { budget: 3 });
  await becomes(() => calendar.policies.A.terms.budget, 3);

  await control('kill Ohio');
  await control('start Ohio');
  await ohio.update('A', { budget: 4 });
  await becomes(() => calendar.policies.A.terms.budget, 4);
}

async function readOnlyCopy(ohio) {
  for (const id of ['A', 'B']) await ohio.create(id, { budget: 1, tags: ['travel'] });
  const calendar = await connect(await editorUrls('B', ohio));
  await hasPolicies(calendar, 'A', 'B');
  const { A, B } = calendar.policies;

  throws(() => (A.terms.budget = 2), TypeError);
  throws(() => A.terms.tags.push('meals'), TypeError);
  throws(() => delete calendar.policies.A, TypeError);
  throws(() => (calendar.doc.policies.A.terms.budget = 2), TypeError);
  throws(() => Automerge.change(calendar.doc, (doc) => (doc.policies.A.terms.budget = 2)), RangeError);

  deepStrictEqual(summary(await draftOf(calendar, 'A', ({ terms }) => (terms.budget = 3)).submit()), ['terms/budget: applied']);
  throws(() => Automerge.change(calendar.doc, (doc) => (doc.policies.A.terms.budget = 2)), RangeError);
  notStrictEqual(calendar.policies.A, A);
  strictEqual(calendar.policies.B, B);
}

/** Compares generated amendments with the API on each day around them. */
async function termsOfADay(ohio) {
  const DAYS = ['2024-02-01', '2024-04-01', '2024-07-01', '2025-01-01', '2090-01-01'];
  const weekly = { time: '09:00', timeZone: 'America/Denver', duration: 'PT1H', rule: 'FREQ=WEEKLY;BYDAY=MO' };
  const VALUES = {
    title: ['Travel', 'Trips'],
    description: ['Pay 5.', 'Pay 6. Ask HR.', null],
    budget: [1, 2.5, null, { amount: 3 }],
    limits: [{ meals: 40 }, { meals: null }, { hotel: { city: 200 } }, { hotel: null, meals: null }, null, 7],
    tags: [['a', 'b'], [], null],
    'per/day': [true, false],
    'fasti:meeting': [{ ...weekly, title: 'Review' }, { ...weekly, time: '10:00' }, null],
    'fasti:offices': [['Ohio'], null],
    'fasti:suspended': [true, false],
    'fasti:implement_by': ['2024-09-01', null],
  };
  let seed = 1;
  const random = (bound) => (seed = (seed * 48271) % 2147483647) % bound;
  const someFields = () => {
    const chosen = Object.entries(VALUES).filter(() => random(2) === 0);
    return Object.fromEntries(chosen.map(([name, values]) => [name, values[random(values.length)]]));
  };

  const ids = Array.from({ length: 20 }, (_, number) => `2016/${number}`);
  for (const id of ids) {
    await ohio.create(id, { ...someFields(), title: 'Original', start_date: '2024-01-01', 'fasti:suspended': undefined });
    for (const day of DAYS) await ohio.update(id, { ...someFields(), 'fasti:from': day });
    // The first amendment then precedes the first day.
    await ohio.update(id, { start_date: '2024-03-01' });
  }
  const calendar = await connect(await editorUrls(ids[0], ohio));
  await eventually(() => ok(ids.every((id) => calendar.policies[id].terms.start_date === '2024-03-01')));

  // The API repeats the nulls that were published, and the objects around them. The document has an empty text for none.
  const withoutNulls = (object) => {
    const isMap = (value) => value?.constructor === Object;
    const members = Object.entries(object).map(([name, value]) => [name, isMap(value) ? withoutNulls(value) : value]);
    return Object.fromEntries(members.filter(([, value]) => value !== null && !(isMap(value) && Object.keys(value).length === 0)));
  };
  for (const id of ids) {
    for (const day of [...DAYS, '2023-01-01', '2024-03-31', '2024-06-30', '2089-12-31']) {
      const { payload } = await ohio.get(`/v1/policies/${encodeURIComponent(id)}/terms?on=${day}`);
      deepStrictEqual({ id, day, ...termsOn(calendar.policies[id], day) }, { id, day, description: '', ...withoutNulls(payload) });
    }
  }
  throws(() => termsOn(calendar.policies[ids[0]], '7/1/2024'), RangeError);
}

await main({
  officeBehind,
  unknownOrder,
  restoredOffice,
  editsAfterRestore,
  draftsThatNeedLostChanges,
  resetInPartition,
  restoredBeforeErasure,
  restoredToUnknownDocument,
  noFalseAlarm,
  revokedUrl,
  wrongUrls,
  busyOffice,
  shutdownAndCrash,
  readOnlyCopy,
  termsOfADay,
});
