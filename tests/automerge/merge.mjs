// Merges two exports in both orders with the JavaScript library, and prints each event's titles.
// Usage: node merge.mjs FIRST SECOND, in a directory that has the packages of package.json.

import { deepStrictEqual } from 'node:assert';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const Automerge = createRequire(`${process.cwd()}/`)('@automerge/automerge');

function titles(files) {
  const [first, second] = files.map((file) => Automerge.load(readFileSync(file)));
  const merged = Automerge.load(Automerge.save(Automerge.merge(first, second)));
  const ofEvent = (uid) => {
    const copies = Object.values(Automerge.getConflicts(merged, uid) ?? [merged[uid]]);
    return copies.map((event) => String(event.title)).sort();
  };
  return Object.fromEntries(Object.keys(merged).map((uid) => [uid, ofEvent(uid)]));
}

const files = process.argv.slice(2);
deepStrictEqual(titles(files), titles(files.toReversed()));
console.log(JSON.stringify(titles(files)));
