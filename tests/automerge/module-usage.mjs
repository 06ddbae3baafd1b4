// Scenarios that use the client module as its documentation says.

import { deepStrictEqual, notStrictEqual, ok, strictEqual } from 'node:assert';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { becomes, main, repository, runCodeOf } from './harness.mjs';
import { connect, draftOf, hasPolicies } from './module.mjs';

const CONSUMER = `
import { connect, FastiError, type Submitted, termsOn } from 'fasti-client';

export async function edit(websocket: string): Promise<string> {
  const calendar = await connect([websocket]);
  const draft = calendar.draft();
  draft.change(({ policies }) => { policies['2016/679'].terms.title = 'Records'; });
  const submitted: Submitted = await draft.submit('Act 12');
  await calendar.close();
  return submitted.outcomes[0].outcome + ' ' + termsOn(calendar.policies['2016/679'], '2025-01-01').title;
}

export function mistakes(calendar: Awaited<ReturnType<typeof connect>>, error: FastiError): void {
  // @ts-expect-error The calendar is read-only.
  calendar.policies.A.status = 'cancelled';
  // @ts-expect-error A title is a string.
  calendar.draft().change(({ policies }) => { policies.A.terms.title = 5; });
  // @ts-expect-error There is no such code.
  if (error.code === 'timeout') throw error;
}
`;

/** Packs the module from its sources alone, and uses it in a project outside the checkout. */
async function tarball(ohio) {
  await ohio.create('2016/679', {});
  const root = mkdtempSync(`${tmpdir()}/fasti-client-`);
  process.on('exit', () => rmSync(root, { recursive: true }));
  const project = `${root}/project`;
  const env = { ...process.env, npm_config_prefer_offline: 'true', npm_config_audit: 'false', npm_config_fund: 'false' };
  const run = (program, ...args) => execFileSync(program, args, { cwd: project, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] });

  const isSource = (path) => !['node_modules', 'dist'].includes(basename(path));
  cpSync(`${repository}/examples/javascript`, `${root}/javascript`, { recursive: true, filter: isSource });
  mkdirSync(project);
  run('npm', 'pack', '--silent', '../javascript');
  rmSync(`${root}/javascript`, { recursive: true });

  // The versions are pinned, so that a new release of another package cannot fail the test.
  const { devDependencies } = JSON.parse(readFileSync(`${repository}/examples/javascript/package.json`));
  const [packed] = readdirSync(project);
  writeFileSync(`${project}/package.json`, JSON.stringify({ type: 'module', dependencies: devDependencies }));
  run('npm', 'install', '--ignore-scripts', `./${packed}`);

  writeFileSync(`${project}/consumer.ts`, CONSUMER);
  run('node_modules/.bin/tsc', '--strict', '--skipLibCheck', '--target', 'es2022', '--module', 'nodenext', 'consumer.ts');
  // The program must end by itself.
  const { websocket } = ohio.cli('feed', 'automerge', '--edit');
  writeFileSync(`${project}/main.js`, `import { edit } from './consumer.js'; console.log(await edit('${websocket}'));`);
  strictEqual(run('node', 'main.js'), 'applied Records\n');
  strictEqual((await ohio.terms('2016/679')).title, 'Records');
}

async function readmes(ohio) {
  const urls = ohio.cli('feed', 'automerge', '--edit');
  for (const page of ['README.md', 'examples/javascript/README.md']) {
    // The second page starts from the first day again, which is a deliberate revert.
    const payload = { policy_id: 'YSP-2024', start_date: '2024-04-01' };
    await ohio.request('POST', '/v1/publish?confirm=true', { type: 'policy_start', payload });
    await becomes(async () => (await ohio.get('/v1/status')).automerge.state, 'current');
    await runCodeOf(page, urls);
    strictEqual((await ohio.terms('YSP-2024')).start_date, '2024-05-01');
  }
}

async function guide(ohio) {
  await ohio.create('GONE', {});
  await ohio.create('YSP-2024', { title: 'Sports', description: 'Pay 100 dollars.' });
  const urls = ohio.cli('feed', 'automerge', '--edit');
  const clashing = (await connect(urls.websocket)).draft();
  await ohio.update('YSP-2024', { title: 'School sports' });
  clashing.change(({ policies }) => (policies['YSP-2024'].terms.title = 'Youth sports'));
  await clashing.submit();

  const { printed, calendar, offerUnsentValues, offerFreshCopy } = await runCodeOf('docs/automerge.md', urls, ['calendar', 'offerUnsentValues', 'offerFreshCopy']);
  deepStrictEqual(printed[0], ['Pay 100 dollars.']);
  deepStrictEqual(printed.find(([first]) => first instanceof Date)[1], 'YSP-2024');
  deepStrictEqual(printed.find(([first]) => first === 'Keeping'), ['Keeping', 'Youth sports', 'instead of', ['School sports']]);
  const terms = await ohio.terms('YSP-2024');
  deepStrictEqual([terms.budget, terms.description], [300000, 'Pay 150 dollars.']);
  strictEqual((await ohio.get('/v1/policies/YSP-2024/terms?on=2090-01-01')).payload.budget, 350000);
  strictEqual((await ohio.terms('PARK-1')).title, 'Parking');
  deepStrictEqual((await ohio.get('/v1/conflicts')).conflicts, []);

  draftOf(calendar, 'PARK-1', ({ terms }) => (terms.fine = 40));
  draftOf(calendar, 'GONE', ({ terms }) => (terms.fine = 50));
  await ohio.eraseFromNetwork('GONE');
  await hasPolicies(calendar, 'PARK-1', 'YSP-2024');
  await offerUnsentValues(() => true);
  strictEqual((await ohio.terms('PARK-1')).fine, 40);
  deepStrictEqual(printed.at(-1)[0].map(({ policy, outcome }) => [policy, outcome]), [['GONE', 'not_applied']]);
  deepStrictEqual([calendar.replacedDrafts, calendar.drafts], [[], []]);
  await offerFreshCopy(() => ok(false, 'the copy has not diverged'));
}

async function follower(ohio) {
  for (const id of ['A', 'GONE']) await ohio.create(id, {});
  copyFileSync(`${repository}/examples/automerge/follow.mjs`, 'follow.mjs');
  const { id, websocket } = ohio.cli('feed', 'automerge');
  const child = spawn('node', ['follow.mjs'], { env: { ...process.env, FASTI_AUTOMERGE_URL: websocket } });
  process.on('exit', () => child.kill());
  let shown;
  let errors = '';
  createInterface({ input: child.stdout }).on('line', (line) => (shown = JSON.parse(line)));
  child.stderr.on('data', (data) => (errors += data));

  await becomes(() => Object.keys(shown.document.policies), ['A', 'GONE']);
  const { url } = shown;
  ohio.cli('event', 'erase', 'policy-GONE', '--yes');
  await becomes(() => Object.keys(shown.document.policies), ['A']);
  notStrictEqual(shown.url, url);

  ohio.cli('feed', 'remove', id);
  const [status] = await once(child, 'close');
  deepStrictEqual([status, errors], [1, 'The URL was revoked.\n']);
}

await main({ tarball, readmes, guide, follower });
