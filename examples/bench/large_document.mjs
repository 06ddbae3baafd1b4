// The JavaScript side of large_document.rs, which evaluates it in examples/javascript. It prints one task's time and memory as JSON.

import * as Automerge from '@automerge/automerge';
import { Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { connect } from 'fasti-client';

const { task, http, token, url, policyCount } = JSON.parse(process.env.FASTI_BENCH_TASK);
const headers = { authorization: `Bearer ${token}` };
const seconds = {};

async function timed(name, work) {
  const began = performance.now();
  const result = await work();
  seconds[name] = Math.round((performance.now() - began) / 100) / 10;
  return result;
}

function requireAll(policies) {
  const count = Object.keys(policies).length;
  if (count !== policyCount) throw new Error(`expected ${policyCount} policies, but got ${count}`);
}

async function addSentence(calendar, id) {
  const draft = calendar.draft();
  const text = `${calendar.policies[id].terms.description} Schools may apply.`;
  draft.change(({ policies }) => {
    policies[id].terms.description = text;
  });

  const answer = await draft.submit();
  if (calendar.policies[id].terms.description !== text) throw new Error(`the draft was answered with ${JSON.stringify(answer)}`);
}

/** Another program rewrites one word in every tenth policy. */
async function editMany(calendar) {
  const ids = Object.keys(calendar.policies).filter((id) => id.endsWith('0'));
  const edited = (id) => ({ policy_id: id, description: calendar.policies[id].terms.description.replace('Then', 'First') });
  const body = JSON.stringify(ids.map((id) => ({ type: 'policy_update', payload: edited(id) })));
  await fetch(`${http}/v1/publish`, { method: 'POST', headers: { ...headers, 'content-type': 'application/json' }, body });

  const showsAll = () => ids.every((id) => calendar.policies[id].terms.description.startsWith('First'));
  if (!showsAll()) await new Promise((shown) => calendar.subscribe(() => showsAll() && shown()));
}

const tasks = {
  async download() {
    const bytes = await timed('request', async () => (await fetch(`${http}/v1/automerge/network`, { headers })).arrayBuffer());
    requireAll((await timed('load', () => Automerge.load(new Uint8Array(bytes)))).policies);
    return { document_mb: Math.round(bytes.byteLength / 1e6) };
  },

  /** With the stock libraries alone. */
  async stock_sync() {
    const repo = new Repo({ network: [new WebSocketClientAdapter(url.websocket)] });
    // The repo calls a document unavailable if its office takes a minute to answer. The handle still gets it.
    const { handle } = repo.findWithProgress(url.document);
    await timed('first_sync', () => new Promise((synced) => handle.once('change', synced)));
    requireAll(handle.doc().policies);
  },

  async sync_and_drafts() {
    const calendar = await timed('first_sync', () => connect(url.websocket));
    requireAll(calendar.policies);
    await timed('draft', () => addSentence(calendar, 'YSP-0'));
    await timed('many_edits', () => editMany(calendar));
  },
};

const result = await tasks[task]();
console.log(JSON.stringify({ ...result, seconds, peak_mb: Math.round(process.resourceUsage().maxRSS * 1.024e-3) }));
process.exit();
