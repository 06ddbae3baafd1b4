// What the scenarios for the client module in examples/javascript have in common. They run in a directory below the packages of package.json.

import { cpSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { becomes, eventually, repository } from './harness.mjs';

// Packages resolve from the directory of the file that imports them. So a copy of the client uses the tests' Automerge, not its own.
for (const name of ['package.json', 'dist']) {
  cpSync(`${repository}/examples/javascript/${name}`, `node_modules/fasti-client/${name}`, { recursive: true });
}
writeFileSync(
  'packages.mjs',
  `export * from 'fasti-client';
   export * as Automerge from '@automerge/automerge';
   export { NodeFSStorageAdapter } from '@automerge/automerge-repo-storage-nodefs';`,
);
export const { connect, termsOn, LargeInteger, Automerge, NodeFSStorageAdapter } = await import(`${process.cwd()}/packages.mjs`);

const STORAGE = 'storage';

/** Connects with the storage of earlier calls, as an app does after a reload. */
export function open(websockets) {
  return connect(websockets, { storage: new NodeFSStorageAdapter(STORAGE) });
}

export function storedFiles() {
  const entries = readdirSync(STORAGE, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return entries.map((entry) => `${entry.parentPath ?? entry.path}/${entry.name}`);
}

/** The policies of every document that can be loaded from the storage. */
export function storedPolicyIds() {
  const docs = storedFiles().filter((file) => file.includes('/copy-')).map((file) => Automerge.loadIncremental(Automerge.init(), readFileSync(file)));
  return docs.flatMap((doc) => Object.keys(doc.policies ?? {}));
}

/** Ann's URL at each office, once all of them have the policy. */
export async function editorUrls(policy, ...offices) {
  const urls = [];
  for (const office of offices) {
    await eventually(() => office.terms(policy));
    urls.push((await office.networkEditor('ann')).websocket);
  }
  return urls;
}

export function hasStates(calendar, ...expected) {
  return becomes(() => calendar.offices.map(({ state }) => state), expected);
}

export function hasPolicies(calendar, ...expected) {
  return becomes(() => Object.keys(calendar.policies).sort(), expected);
}

/** Records each distinct value that the app could have shown. */
export function watch(calendar, read) {
  const values = [read()];
  calendar.subscribe(() => values.at(-1) === read() || values.push(read()));
  return values;
}

/** Starts a draft with one change of a policy. */
export function draftOf(calendar, id, edit) {
  const draft = calendar.draft();
  draft.change(({ policies }) => edit(policies[id]));
  return draft;
}

export function summary({ outcomes }) {
  return outcomes.map(({ field, outcome }) => `${field}: ${outcome}`).sort();
}
