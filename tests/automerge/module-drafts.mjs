// Scenarios in which an app edits and submits drafts with the client module.

import { deepStrictEqual, match, notStrictEqual, ok, rejects, strictEqual, throws } from 'node:assert';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync, truncateSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { becomes, control, eventually, main, nextSecond } from './harness.mjs';
import { Automerge, connect, draftOf, editorUrls, hasPolicies, hasStates, LargeInteger, NodeFSStorageAdapter, open, storedFiles, storedPolicyIds, summary, watch } from './module.mjs';

const rules = (count) => Array.from({ length: count }, (_, at) => `Rule ${at + 1} applies to all staff.`).join('\n\n');
const TEXT = `Pay 100 dollars.\n\n${rules(20)}\n\nAsk Ann.`;
const storedDraftFiles = () => storedFiles().filter((file) => /\/(draft|changes)-/.test(file));

/** Types as an editor's plugin does. */
function type({ handle, path }, index, text) {
  for (const [offset, character] of [...text].entries()) handle.change((doc) => Automerge.splice(doc, path, index + offset, 0, character));
}

/** Starts a reverse proxy that drops the headers for an upgrade, and returns the same URL at that proxy. */
async function withoutWebSockets(websocket, office) {
  const proxy = createServer(async (request, response) => {
    const body = request.method === 'POST' ? await buffer(request) : undefined;
    const answer = await fetch(office.http + request.url, { method: request.method, body });
    response.writeHead(answer.status).end(await answer.text());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return Object.assign(new URL(websocket), { port: proxy.address().port }).href;
}

async function ownWrites(ohio) {
  await ohio.create('A', { isOpen: false });
  const calendar = await connect(await editorUrls('A', ohio));

  for (const isOpen of [true, false, true, false]) {
    const draft = draftOf(calendar, 'A', ({ terms }) => (terms.isOpen = isOpen));
    const submitted = await draft.submit('Act 12');
    strictEqual(calendar.policies.A.terms.isOpen, isOpen);
    deepStrictEqual([summary(submitted), submitted.isShown, draft.state], [['terms/isOpen: applied'], true, 'closed']);
    throws(() => draft.change(() => {}), { code: 'closed' });
  }
  deepStrictEqual(calendar.drafts, []);

  // A refused value stays in the draft.
  const draft = draftOf(calendar, 'A', ({ terms }) => (terms.start_date = '0020-07-01'));
  deepStrictEqual(summary(await draft.submit()), ['terms/start_date: not_applied']);
  deepStrictEqual(draft.unsent, [{ policy: 'A', path: ['terms', 'start_date'], value: '0020-07-01' }]);
  draft.change(({ policies }) => (policies.A.terms.start_date = '2020-07-01'));

  // So does an edit during a submit.
  const submitting = draft.submit();
  draft.change(({ policies }) => (policies.A.terms.budget = 5));
  deepStrictEqual(summary(await submitting), ['terms/start_date: applied']);
  deepStrictEqual(draft.unsent, [{ policy: 'A', path: ['terms', 'budget'], value: 5 }]);
  deepStrictEqual(summary(await draft.submit()), ['terms/budget: applied']);

  // A second submit joins one that has no answer yet.
  const twice = draftOf(calendar, 'A', ({ terms }) => (terms.budget = 6));
  const first = twice.submit();
  twice.change(({ policies }) => (policies.A.terms.owner = 'Ann'));
  for (const submitted of await Promise.all([first, twice.submit()])) deepStrictEqual(summary(submitted), ['terms/budget: applied', 'terms/owner: applied']);

  const tooLarge = calendar.draft();
  for (const name of ['a', 'b', 'c']) tooLarge.change(({ policies }) => (policies.A.terms[name] = name.repeat(1_500_000)));
  await rejects(tooLarge.submit(), { code: 'invalid' });
  deepStrictEqual([tooLarge.state, tooLarge.unsent.length], ['open', 3]);
}

async function pendingDraft(ohio) {
  await ohio.create('A', { budget: 1 });
  ohio.approve('A');
  const calendar = await connect(await editorUrls('A', ohio));
  const draft = draftOf(calendar, 'A', ({ terms }) => Object.assign(terms, { budget: 900, owner: 'Ann' }));

  const submitted = await draft.submit();
  deepStrictEqual([summary(submitted), submitted.isShown], [['terms/budget: pending', 'terms/owner: pending'], false]);
  deepStrictEqual([draft.state, draft.unsent, calendar.policies.A.terms.budget], ['open', [], 1]);

  ohio.cli('policy', 'reject', 'A', '--reason', 'Too much');
  draft.change(({ policies }) => (policies.A.terms.budget = 90));

  // Ann does not know of the rejection yet, so this submit must not propose the owner again.
  const entries = (await ohio.history('A')).length;
  deepStrictEqual(summary(await draft.submit()), ['terms/budget: not_applied', 'terms/owner: not_applied']);
  strictEqual((await ohio.history('A')).length, entries);

  deepStrictEqual(summary(await draft.submit()), ['terms/budget: pending', 'terms/owner: pending']);
  ohio.approve('A');
  await becomes(() => [calendar.policies.A.terms.budget, calendar.policies.A.terms.owner, draft.state], [90, 'Ann', 'closed']);
}

async function decisions(ohio) {
  for (const id of ['A', 'B', 'C']) {
    await ohio.create(id, { budget: 1, description: TEXT });
    ohio.approve(id);
  }
  const [url] = await editorUrls('C', ohio);
  let calendar = await open(url);
  const edited = TEXT.replace('100', '150');
  for (const id of ['A', 'B', 'C']) await draftOf(calendar, id, ({ terms }) => (terms.description = edited)).submit();
  const unsent = (policy) => [{ policy, path: ['terms', 'description'], value: edited }];

  // A submit without an edit only asks for the decision.
  const [first] = calendar.drafts;
  deepStrictEqual(summary(await first.submit('Act 12')), ['terms/description: pending']);
  ohio.cli('policy', 'reject', 'A', '--reason', 'No funds');
  const entries = (await ohio.history('A')).length;
  deepStrictEqual(summary(await first.submit()), ['terms/description: not_applied']);
  deepStrictEqual([first.unsent, (await ohio.history('A')).length], [unsent('A'), entries]);

  await calendar.close();
  ohio.cli('policy', 'reject', 'B', '--reason', 'No funds');
  calendar = await open(url);
  const [, rejected, approved] = calendar.drafts;
  const shown = watch(calendar, () => summary(rejected).join());
  await becomes(() => shown, ['terms/description: pending', 'terms/description: not_applied']);
  match(rejected.outcomes[0].reason, /rejected/);
  deepStrictEqual(rejected.unsent, unsent('B'));

  // The approved text differs from the draft's, because it has a colleague's edit too.
  await draftOf(calendar, 'C', ({ terms }) => (terms.description = TEXT.replace('Ann', 'Bob'))).submit();
  deepStrictEqual(summary(approved), ['terms/description: pending']);
  ohio.approve('C');
  await becomes(() => [approved.state, summary(approved)], ['closed', ['terms/description: applied']]);
  strictEqual(calendar.policies.C.terms.description, edited.replace('Ann', 'Bob'));
}

async function checksInPartition(ohio, texas) {
  await ohio.create('A', { budget: 1 });
  const calendar = await connect(await editorUrls('A', ohio, texas));
  await hasStates(calendar, 'connected', 'connected');
  await control('partition');
  const draft = draftOf(calendar, 'A', ({ terms }) => Object.assign(terms, { budget: 2, 'fasti:review': 'proposal' }));
  await draft.submit();

  // Texas lacks Ohio's entry, so it would write the draft.
  await control('kill Ohio');
  const entries = (await texas.history('A')).length;
  deepStrictEqual(summary(await draft.submit()), ['terms/budget: pending']);
  strictEqual((await texas.history('A')).length, entries);
}

async function sharedStorage(ohio) {
  await ohio.create('A', {});
  const [url] = await editorUrls('A', ohio);
  await rejects(open('no URL'), TypeError);

  const attempts = await Promise.allSettled([open(url), open(url)]);
  deepStrictEqual(attempts.map(({ reason }) => reason?.code), [undefined, 'storage-in-use']);
  await connect(url, { storage: new NodeFSStorageAdapter('other') });

  const { value: first } = attempts[0];
  draftOf(first, 'A', ({ terms }) => (terms.budget = 5));
  await first.close();

  // Another process has the storage until it crashes.
  const program = `import { connect, NodeFSStorageAdapter } from './packages.mjs';
    await connect(process.argv[1], { storage: new NodeFSStorageAdapter('storage') });
    console.log('connected');`;
  const other = spawn(process.execPath, ['--input-type=module', '--eval', program, url], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => other.kill());
  await once(other.stdout, 'data');
  await rejects(open(url), { code: 'storage-in-use' });
  other.kill('SIGKILL');
  await once(other, 'exit');

  deepStrictEqual((await open(url)).drafts[0].unsent, [{ policy: 'A', path: ['terms', 'budget'], value: 5 }]);
}

async function resultNeverArrives(ohio) {
  await ohio.create('A', { budget: 1 });
  const [url] = await editorUrls('A', ohio);
  await (await open(url)).close();
  const calendar = await open(await withoutWebSockets(url, ohio));

  const submitted = await draftOf(calendar, 'A', ({ terms }) => (terms.budget = 2)).submit();
  deepStrictEqual([summary(submitted), submitted.isShown], [['terms/budget: applied'], false]);
  strictEqual((await ohio.terms('A')).budget, 2);
}

async function retries(ohio, texas) {
  await ohio.create('A', { description: TEXT });
  const urls = await editorUrls('A', ohio, texas);
  let calendar = await open(urls);
  let draft = calendar.draft();
  type(draft.bind('A'), 0, 'Travel is paid.\n\n');

  // The copy moves on after the draft's base, and then both offices are down.
  await texas.update('A', { description: TEXT.replace('Ann', 'Bob') });
  await becomes(() => calendar.policies.A.terms.description, TEXT.replace('Ann', 'Bob'));
  for (const office of ['Ohio', 'Texas']) await control(`kill ${office}`);
  const interrupted = rejects(draft.submit('Act 12'), { code: 'closed' });
  await becomes(() => draft.delay, 'the office is unreachable');
  await calendar.close();
  await interrupted;

  calendar = await open(urls);
  [draft] = calendar.drafts;
  deepStrictEqual([draft.state, draft.policies.A.terms.description], ['submitting', `Travel is paid.\n\n${TEXT}`]);
  await control('start Texas');
  await becomes(() => draft.state, 'closed');
  strictEqual(calendar.policies.A.terms.description, `Travel is paid.\n\n${TEXT.replace('Ann', 'Bob')}`);
  deepStrictEqual((await texas.history('A')).filter(({ person }) => person === 'ann').map(({ reason }) => reason), ['Act 12']);
  await becomes(() => calendar.isSaved, true);
  deepStrictEqual(storedDraftFiles(), []);
}

async function damagedStorage(ohio) {
  await ohio.create('A', { description: 'Pay.' });
  const [url] = await editorUrls('A', ohio);
  let calendar = await open(url);
  type(calendar.draft().bind('A'), 3, ' 12');
  await calendar.close();

  // A crash cuts off the last key, and the copy is damaged too.
  const cutOff = storedFiles().filter((file) => /\/changes-[^/]*\/3-|\/copy-/.test(file));
  for (const file of cutOff) truncateSync(file, statSync(file).size >> 1);
  await ohio.update('A', { title: 'Travel' });
  calendar = await open(url);
  await calendar.drafts[0].submit();
  deepStrictEqual([calendar.policies.A.terms.title, calendar.policies.A.terms.description], ['Travel', 'Pay 1.']);

  // No file can be created below a file.
  const storage = new NodeFSStorageAdapter('full');
  calendar = await connect(url, { storage });
  storage.baseDirectory = 'packages.mjs';
  deepStrictEqual(summary(await draftOf(calendar, 'A', ({ terms }) => (terms.budget = 1)).submit()), ['terms/budget: applied']);
  deepStrictEqual([calendar.isSaved, calendar.storageError.code], [false, 'ENOTDIR']);
}

async function replacement(ohio) {
  await ohio.create('2016/679', { description: TEXT, owner: 'Ann' });
  await ohio.create('GONE', { title: 'Secret' });
  const [url] = await editorUrls('GONE', ohio);
  let calendar = await open(url);
  await hasPolicies(calendar, '2016/679', 'GONE');
  const draft = calendar.draft();
  const edited = TEXT.replace('100', '150');
  draft.change(({ policies }) => {
    policies['2016/679'].terms.description = edited;
    delete policies['2016/679'].terms.owner;
    policies.GONE.terms.title = 'Secret plan';
    policies.NEW = { terms: { title: 'Parking', start_date: '2027-01-01' } };
  });

  // While the app is closed with its submit unsent, a colleague edits the same text, and a policy is erased.
  await control('kill Ohio');
  draft.submit('Act 12').catch(() => {});
  await calendar.close();
  await control('start Ohio');
  await ohio.update('2016/679', { description: TEXT.replace('Ann', 'Bob') });
  await ohio.eraseFromNetwork('GONE');
  calendar = await open(url);
  await rejects(calendar.drafts[0].submit(), { code: 'replaced' });
  await calendar.close();
  deepStrictEqual(storedPolicyIds(), ['2016/679']);

  calendar = await open(url);
  await hasStates(calendar, 'connected');
  const [replaced] = calendar.replacedDrafts;
  const erasedEdit = { policy: 'GONE', path: ['terms', 'title'], value: 'Secret plan' };
  deepStrictEqual(new Set(replaced.unsent), new Set([
    { policy: '2016/679', path: ['terms', 'description'], value: edited },
    { policy: '2016/679', path: ['terms', 'owner'], value: undefined },
    erasedEdit,
    { policy: 'NEW', path: [], value: { terms: { title: 'Parking', start_date: '2027-01-01' } } },
  ]));
  deepStrictEqual([calendar.drafts, replaced.reason], [[], 'Act 12']);
  strictEqual((await ohio.terms('2016/679')).description, TEXT.replace('Ann', 'Bob'));

  const { outcomes } = await replaced.restore().submit(replaced.reason);
  const refused = outcomes.filter(({ outcome }) => outcome === 'not_applied');
  deepStrictEqual(refused, [{ policy: 'GONE', field: 'terms/title', outcome: 'not_applied', reason: 'the policy no longer exists' }]);
  deepStrictEqual(Object.keys(calendar.policies), ['2016/679', 'NEW']);
  const { description, owner } = await ohio.terms('2016/679');
  deepStrictEqual([description, owner ?? null], [edited.replace('Ann', 'Bob'), null]);
  await calendar.close();
  deepStrictEqual([calendar.replacedDrafts, storedDraftFiles()], [[], []]);
}

async function keptConflicts(ohio) {
  await ohio.create('GONE', {});
  await ohio.create('2016/679', { title: 'Travel', description: 'Pay 5.', budget: 5, limits: { meals: 5 } });
  const calendar = await connect(await editorUrls('2016/679', ohio));
  const values = (number) => ({ title: `Trips ${number}`, description: `Pay ${number}.`, budget: number, limits: { meals: number } });
  const clashing = calendar.draft();
  await ohio.update('2016/679', values(6));
  clashing.change(({ policies }) => Object.assign(policies['2016/679'].terms, values(7)));
  await clashing.submit();
  const contested = () => calendar.conflicts('2016/679').map(({ path }) => path.join('/'));
  await becomes(() => calendar.conflicts('2016/679'), [
    { path: ['terms', 'budget'], shown: 7, others: [6] },
    { path: ['terms', 'description'], shown: 'Pay 7.', others: ['Pay 6.'] },
    { path: ['terms', 'limits', 'meals'], shown: 7, others: [6] },
    { path: ['terms', 'title'], shown: 'Trips 7', others: ['Trips 6'] },
  ]);

  // Opening an editor and editing another field settles nothing.
  const other = calendar.draft();
  other.bind('2016/679').handle.change(() => {});
  other.change(({ policies }) => (policies['2016/679'].terms.owner = 'Ann'));
  deepStrictEqual(summary(await other.submit()), ['terms/owner: applied']);
  strictEqual(contested().length, 4);

  await draftOf(calendar, '2016/679', ({ terms }) => Object.assign(terms, { budget: 7, title: 'Trips 7' })).submit();
  deepStrictEqual(contested(), ['terms/description', 'terms/limits/meals']);

  // The choice survives a replacement.
  draftOf(calendar, '2016/679', ({ terms }) => (terms.limits.meals = 7));
  await ohio.eraseFromNetwork('GONE');
  await hasPolicies(calendar, '2016/679');
  await calendar.replacedDrafts[0].restore().submit();
  deepStrictEqual(contested(), ['terms/description']);
  strictEqual((await ohio.get('/v1/conflicts')).conflicts.length, 1);
}

async function wholeStrings(ohio) {
  const description = `Pay 🙂 100 dollars.\n\n${rules(700)}`;
  await ohio.create('2016/679', { description, notes: [description] });
  const calendar = await connect(await editorUrls('2016/679', ohio));
  const stored = calendar.doc.policies['2016/679'].terms;
  ok(Automerge.isImmutableString(stored.description) && Automerge.isImmutableString(stored.notes[0]));
  const { terms } = calendar.policies['2016/679'];
  deepStrictEqual([terms.description, terms.notes], [description, [description]]);

  const draft = calendar.draft();
  const binding = draft.bind('2016/679');
  draft.change(({ policies }) => {
    const { terms } = policies['2016/679'];
    deepStrictEqual([terms.description, terms.notes.includes(description), { ...terms }.description], [description, true, description]);
    terms.description = description;
  });
  deepStrictEqual(draft.unsent, []);

  // Writing the string whole at each key would exceed a draft's 4 MiB, which matters once an office has written a part of the draft.
  draft.change(({ policies }) => Object.assign(policies['2016/679'].terms, { owner: 'Ann', 'fasti:review': 'proposal' }));
  await draft.submit();
  const heading = 'Travel and meals of all staff. '.repeat(8);
  type(binding, 0, heading);
  draft.change(({ policies }) => (policies['2016/679'].terms.description = heading + description.replace('🙂', '🙃')));
  strictEqual(binding.handle.doc().text, heading + description.replace('🙂', '🙃'));
  deepStrictEqual(summary(await draft.submit()), ['terms/description: pending']);
  ohio.approve('2016/679');
  strictEqual((await ohio.terms('2016/679')).description, heading + description.replace('🙂', '🙃'));

  // As texts, the strings of these new policies would exceed a draft's 262,144 operations.
  const ids = Array.from({ length: 16 }, (_, number) => `NEW-${number}`);
  const adding = calendar.draft();
  adding.change(({ policies }) => {
    for (const id of ids) policies[id] = { terms: { title: id, start_date: '2090-01-01', description, notes: [description] } };
  });
  await adding.submit();
  for (const id of ids) deepStrictEqual([calendar.policies[id].terms.description, calendar.policies[id].terms.notes], [description, [description]]);
}

async function concurrentTexts(ohio, texas) {
  await ohio.create('WHOLE', { description: TEXT });
  for (let edit = 32; edit >= 0; edit -= 1) await ohio.create('TEXT', { description: TEXT.replace('100', 100 + edit) });
  const [ann, bob] = await Promise.all((await editorUrls('TEXT', ohio, texas)).map((url) => connect(url)));
  const bothShow = (id, text) => Promise.all([ann, bob].map((calendar) => becomes(() => calendar.policies[id]?.terms.description, text)));
  const replace = (calendar, id, old, text) => draftOf(calendar, id, ({ terms }) => (terms.description = terms.description.replace(old, text)));
  const ids = ['WHOLE', 'TEXT'];
  for (const id of ids) await bothShow(id, TEXT);
  deepStrictEqual(ids.map((id) => Automerge.isImmutableString(ann.doc.policies[id].terms.description)), [true, false]);

  await control('partition');
  for (const id of ids) await Promise.all([replace(ann, id, '100', '150').submit(), replace(bob, id, 'Ann', 'Bob').submit()]);
  await control('heal');
  const merged = TEXT.replace('100', '150').replace('Ann', 'Bob');
  for (const id of ids) {
    await bothShow(id, merged);
    deepStrictEqual([(await texas.terms(id)).description, ann.conflicts(id), bob.conflicts(id)], [merged, [], []]);
  }

  // Two edits of one sentence clash. A key that its user takes back settles nothing.
  for (const id of ids) {
    const drafts = [replace(ann, id, '150', '200'), replace(ann, id, '150', '300')];
    for (const draft of drafts) await draft.submit();
    const conflicts = [{ path: ['terms', 'description'], shown: merged.replace('150', '300'), others: [merged.replace('150', '200')] }];
    await becomes(() => ann.conflicts(id), conflicts);

    const typo = replace(ann, id, 'Bob', 'Bobx');
    typo.change(({ policies }) => Object.assign(policies[id].terms, { description: conflicts[0].shown, owner: 'Ann' }));
    deepStrictEqual([summary(await typo.submit()), ann.conflicts(id)], [['terms/owner: applied'], conflicts]);

    await replace(ann, id, '', '').submit();
    deepStrictEqual(ann.conflicts(id), []);
  }
}

async function reverts(ohio, texas) {
  await ohio.create('A', { title: 'Meals', limit: 100, description: TEXT });
  const calendar = await connect(await editorUrls('A', ohio, texas));
  await hasStates(calendar, 'connected', 'connected');

  // No office has seen a typo that its user takes back.
  const typed = draftOf(calendar, 'A', ({ terms }) => (terms.title = 'Mealsx'));
  typed.change(({ policies }) => Object.assign(policies.A.terms, { title: 'Meals', fee: 3 }));
  deepStrictEqual(summary(await typed.submit()), ['terms/fee: applied']);
  strictEqual(typed.state, 'closed');
  await becomes(async () => (await texas.terms('A')).fee, 3);

  // Ohio writes a proposal, which Texas does not get. Ann then takes back the limit and one of two new sentences.
  await control('partition');
  const proposed = { limit: 200, description: `First. ${TEXT} Last.`, 'fasti:review': 'proposal' };
  const draft = draftOf(calendar, 'A', ({ terms }) => Object.assign(terms, proposed));
  await draft.submit();
  await control('kill Ohio');
  draft.change(({ policies }) => Object.assign(policies.A.terms, { limit: 100, description: `First. ${TEXT}` }));

  const { outcomes } = await draft.submit();
  const outcomeOf = (name) => outcomes.find(({ field }) => field === `terms/${name}`);
  strictEqual(outcomeOf('limit').outcome, 'not_applied');
  match(outcomeOf('description').reason, /another office may have written an earlier value/);
}

async function confirmation(ohio) {
  await ohio.create('A', {});
  const calendar = await connect(await editorUrls('A', ohio));

  // The new ID differs from the first only in letter case.
  const draft = calendar.draft();
  draft.change(({ policies }) => (policies.a = { terms: { start_date: '2090-01-01' } }));
  await rejects(draft.submit('Act 12'), ({ code, effects }) => code === 'needs-confirmation' && effects[0].includes('a second policy'));
  deepStrictEqual([draft.state, 'a' in calendar.policies], ['open', false]);

  await draft.submit('Act 12', { confirm: true });
  deepStrictEqual([draft.state, 'a' in calendar.policies], ['closed', true]);
}

async function olderEdit(ohio) {
  await ohio.create('A', { budget: 1, owner: 'Ann' });
  const calendar = await connect(await editorUrls('A', ohio));
  const draft = draftOf(calendar, 'A', ({ terms }) => (terms.budget = 2));
  await nextSecond();
  await ohio.update('A', { budget: 3, owner: 'Bob' });
  draft.change(({ policies }) => (policies.A.terms.owner = 'Cy'));

  deepStrictEqual(summary(await draft.submit()), ['terms/budget: conflict', 'terms/owner: conflict']);
  await becomes(() => calendar.conflicts('A'), [
    { path: ['terms', 'budget'], shown: 3, others: [2] },
    { path: ['terms', 'owner'], shown: 'Cy', others: ['Bob'] },
  ]);
  strictEqual(draft.state, 'closed');
}

async function demotion(ohio, texas) {
  await ohio.create('A', { budget: 1, description: TEXT });
  await ohio.create('B', {});
  const [url] = await editorUrls('B', ohio, texas);
  let calendar = await open(url);
  await hasPolicies(calendar, 'A', 'B');
  const old = calendar.url;

  // Ann submits while she is offline, and then goes on typing.
  await control('stop Ohio');
  const queued = draftOf(calendar, 'A', ({ terms }) => Object.assign(terms, { budget: 2, description: TEXT.replace('100', '150') }));
  queued.submit('Act 12').catch(() => {});
  queued.change(({ policies }) => (policies.A.terms.description = `Unfinis ${policies.A.terms.description}`));
  draftOf(calendar, 'B', ({ terms }) => Object.assign(terms, { budget: 5, 'fasti:review': 'proposal' }));
  await calendar.close();

  await nextSecond();
  await control('start Ohio');
  await ohio.update('A', { budget: 3, description: TEXT.replace('Ann', 'Bob') });
  ohio.cli('member', 'edit', 'Texas', '--role', 'auditor');
  await eventually(async () => notStrictEqual((await ohio.networkDocument()) ?? old, old));

  calendar = await open(url);
  const [resumed, unsubmitted] = calendar.drafts;
  await becomes(() => [resumed.state, summary(resumed)], ['open', ['terms/budget: conflict', 'terms/description: applied']]);
  const { budget, description } = await ohio.terms('A');
  deepStrictEqual([budget, description], [3, TEXT.replace('100', '150').replace('Ann', 'Bob')]);
  ok((await ohio.history('A')).some(({ person, reason }) => person === 'ann' && reason === 'Act 12'));
  deepStrictEqual(resumed.unsent.map(({ value }) => value), [`Unfinis ${TEXT.replace('100', '150')}`]);
  deepStrictEqual([calendar.url === old, calendar.replacedDrafts], [false, []]);

  // The moved drafts are stored, each once.
  strictEqual(unsubmitted.state, 'open');
  await calendar.close();
  calendar = await open(url);
  strictEqual(calendar.drafts.length, 2);
  const proposal = calendar.drafts.find(({ unsent }) => unsent[0].policy === 'B');
  deepStrictEqual(summary(await proposal.submit()), ['terms/budget: pending']);
}

async function editInPartition(ohio, texas) {
  for (const id of ['A', 'B']) await ohio.create(id, { budget: 1 });
  const calendar = await connect(await editorUrls('B', ohio, texas));
  await hasStates(calendar, 'connected', 'connected');

  // The copy has a change from each side, so neither office has the draft's base.
  await control('partition');
  await ohio.update('A', { budget: 2 });
  await texas.update('A', { title: 'Trips' });
  await becomes(() => calendar.isMixed('A'), true);
  const mixed = draftOf(calendar, 'A', ({ terms }) => (terms.owner = 'Ann'));
  const waiting = mixed.submit();
  deepStrictEqual(summary(await draftOf(calendar, 'B', ({ terms }) => (terms.budget = 5)).submit()), ['terms/budget: applied']);
  strictEqual(mixed.state, 'submitting');

  await control('heal');
  deepStrictEqual(summary(await waiting), ['terms/owner: applied']);
}

async function lists(ohio) {
  await ohio.create('A', { tags: ['travel', 'meals'], steps: [{ by: 'Ann' }], owners: ['Ann'] });
  const calendar = await connect(await editorUrls('A', ohio));

  const draft = draftOf(calendar, 'A', ({ terms }) => {
    strictEqual(JSON.stringify([terms.tags, terms.steps]), '[["travel","meals"],[{"by":"Ann"}]]');
    terms.tags.push('taxis');
    terms.tags.sort();
    terms.steps[0].by = 'Bob';
    terms.owners = [...terms.owners, 'Cy'];
  });
  await draft.submit();
  const { tags, steps, owners } = await ohio.terms('A');
  deepStrictEqual([tags, steps, owners], [['meals', 'taxis', 'travel'], [{ by: 'Bob' }], ['Ann', 'Cy']]);
}

async function largeIntegers(ohio) {
  const ids = '{"account":9007199254740993,"codes":[-9223372036854775808,18446744073709551615,9007199254740991]}';
  const parseExactly = (json) => JSON.parse(json, (_, value, { source }) => (typeof value === 'number' ? JSON.rawJSON(source) : value));
  const written = (value) => JSON.stringify({ account: value.account, codes: value.codes });
  await ohio.create('GONE', {});
  await ohio.create('A', parseExactly(ids));
  const [url] = await editorUrls('A', ohio);
  let calendar = await open(url);
  await hasPolicies(calendar, 'A', 'GONE');

  const { account, codes } = calendar.policies.A.terms;
  strictEqual(written(parseExactly(JSON.stringify(calendar.policies)).A.terms), ids);
  deepStrictEqual([`${account}`, BigInt(account), codes[2]], ['9007199254740993', 9007199254740993n, 9007199254740991]);
  throws(() => account + 1, TypeError);

  // A value that the app assigns again is no edit.
  const draft = draftOf(calendar, 'A', ({ terms }) => {
    strictEqual(written(terms), ids);
    terms.account = account;
  });
  deepStrictEqual(draft.unsent, []);
  draft.change(({ policies: { A } }) => {
    A.terms.codes.push(account);
    A.terms.account = account.value + 2n;
  });

  // The values survive the storage.
  await ohio.eraseFromNetwork('GONE');
  await hasPolicies(calendar, 'A');
  await calendar.close();
  calendar = await open(url);
  const [replaced] = calendar.replacedDrafts;
  deepStrictEqual(replaced.unsent.find(({ path }) => path[1] === 'account').value, new LargeInteger(9007199254740995n));
  await replaced.restore().submit();
  const stored = await (await ohio.request('GET', '/v1/policies/A/terms')).text();
  match(stored, /"account":9007199254740995\b/);
  match(stored, /"codes":\[-9223372036854775808,18446744073709551615,9007199254740991,9007199254740993\]/);
}

await main({ olderEdit, demotion, editInPartition, lists, largeIntegers, ownWrites, confirmation, reverts, pendingDraft, decisions, checksInPartition, sharedStorage, resultNeverArrives, retries, damagedStorage, replacement, keptConflicts, wholeStrings, concurrentTexts });
