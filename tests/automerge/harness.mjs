// The scripts' side of tests/tests/interfaces/automerge/scripts.rs, which runs the nodes. Standard output carries only requests to it.

import { deepStrictEqual, notStrictEqual, ok } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const TIMEOUT_MS = 60_000;
const replies = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

export const repository = fileURLToPath(new URL('../..', import.meta.url));

/** Asks for `kill OFFICE`, `stop OFFICE`, `start OFFICE`, `upgrade OFFICE`, `partition` or `heal`, and waits until it is done. */
export async function control(request) {
  console.log(request);
  ok(!(await replies.next()).done, `no reply to ${request}`);
}

/** Retries until the check no longer throws, and returns its result. */
export async function eventually(check) {
  for (const deadline = Date.now() + TIMEOUT_MS; ; await sleep(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

export function becomes(read, expected) {
  return eventually(async () => deepStrictEqual(await read(), expected));
}

/** Automerge's changes have times in whole seconds. An edit after this call is newer than every earlier one. */
export function nextSecond() {
  const second = () => Math.floor(Date.now() / 1000);
  const start = second();
  return eventually(() => ok(second() > start));
}

/** Runs a page's JavaScript blocks as one module. Returns its exports: the named variables, and the arguments of each `console.log` as `printed`. */
export function runCodeOf(page, { websocket, document, submit }, exported = []) {
  const blocks = readFileSync(`${repository}/${page}`, 'utf8').matchAll(/```js\n(.*?)```/gs);
  const lines = [
    `const { websocket, document, submit } = ${JSON.stringify({ websocket, document, submit })};`,
    'export const printed = [];',
    'const console = { log: (...values) => printed.push(values) };',
    ...Array.from(blocks, ([, code]) => code),
    `export { ${exported.join(', ')} };`,
  ];
  const file = `${process.cwd()}/${page.replaceAll('/', '-')}.mjs`;
  writeFileSync(file, lines.join('\n'));
  return import(file);
}

/** Runs the scenario that the command line names. Exiting runs the handlers that end its child processes. */
export async function main(scenarios) {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  await scenarios[process.argv[2]](...JSON.parse(process.env.FASTI_NODES).map((node) => new Office(node)));
  process.exit(0);
}

class Office {
  constructor(node) {
    Object.assign(this, node);
  }

  /** Runs a command and returns its JSON. Only `doctor` may fail, because its status reports its findings. */
  cli(...args) {
    const { status, stdout, stderr } = spawnSync(process.env.FASTI_PROGRAM, [...args, '--json', '--dir', this.dir], { encoding: 'utf8' });
    ok(status === 0 || args[0] === 'doctor', `fasti ${args.join(' ')}: ${stdout}${stderr}`);
    return JSON.parse(stdout || 'null');
  }

  async request(method, path, body, authorization = `Bearer ${this.token}`) {
    // A kept connection would fail after a restart of the node.
    const headers = { authorization, connection: 'close', ...(body && { 'content-type': 'application/json' }) };
    const response = await fetch(this.http + path, { method, headers, body: body && JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    return response;
  }

  async get(path) {
    return (await this.request('GET', path)).json();
  }

  create(policy_id, terms) {
    return this.request('POST', '/v1/publish', { type: 'policy_start', payload: { policy_id, start_date: '2024-04-01', ...terms } });
  }

  update(policy_id, terms) {
    return this.request('POST', '/v1/publish', { type: 'policy_update', payload: { policy_id, ...terms } });
  }

  approve(id) {
    this.cli('policy', 'four-eyes', 'off');
    this.cli('policy', 'approve', id, '--if-match', this.cli('policy', 'show', id).etag);
  }

  async terms(id) {
    return (await this.get(`/v1/policies/${encodeURIComponent(id)}/terms`)).payload;
  }

  async history(id) {
    return (await this.get(`/v1/events/policy-${encodeURIComponent(id)}/history`)).edits;
  }

  /** Stops the node, replaces its data with a backup, and starts it with the same API token. */
  async restore(backup) {
    await control(`stop ${this.name}`);
    const lost = `${this.dir}.lost`;
    renameSync(this.dir, lost);
    this.cli('restore', backup);
    copyFileSync(`${lost}/http.token`, `${this.dir}/http.token`);
    await control(`start ${this.name}`);
  }

  /** The URL of the network's document. */
  async networkDocument() {
    return (await this.get('/v1/status')).automerge.document;
  }

  /** Erases a policy, and waits until that has replaced the network's document. */
  async eraseFromNetwork(id) {
    const old = await this.networkDocument();
    this.cli('event', 'erase', `policy-${id}`, '--yes');
    await eventually(async () => notStrictEqual((await this.networkDocument()) ?? old, old));
  }

  /** The sorted heads of the network's document. */
  async networkHeads({ getHeads, load }) {
    const response = await this.request('GET', '/v1/automerge/network');
    return getHeads(load(new Uint8Array(await response.arrayBuffer()))).toSorted();
  }

  /** Adds an editor, and returns their `websocket`, `document` and `submit` URLs for the network's document. */
  async networkEditor(name) {
    const { password } = this.cli('user', 'add', name, '--role', 'editor');
    // The previous release's nodes need `network`.
    const response = await this.request('POST', '/v1/automerge/urls?network=true&edit=true', undefined, `Basic ${btoa(`${name}:${password}`)}`);
    return response.json();
  }
}
