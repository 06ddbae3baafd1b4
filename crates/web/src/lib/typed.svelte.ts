// What somebody has typed and the node doesn't have yet. It is in the tab's own store, and so outlives a reload, a restart of
// the node and a new log-in.

import { isSame } from './patch';

const keyOf = (name: string) => `fasti-typed/${name}`;

export function recall<T>(name: string): T | null {
  return JSON.parse(sessionStorage.getItem(keyOf(name)) ?? 'null') as T | null;
}

/** Stores what `now` gives whenever that changes, for as long as the page is open. */
export function store(name: string, now: () => unknown) {
  $effect.root(() => {
    $effect.pre(() => {
      const text = JSON.stringify(now());
      // A full store is no reason to stop somebody's typing.
      try {
        sessionStorage.setItem(keyOf(name), text);
      } catch {}
    });
  });
}

const all = new Map<string, { now: unknown; empty: unknown }>();

/** Whether anything is in any form. */
export const isTyped = () => [...all.values()].some((it) => !isSame(it.now, it.empty));

/** The state of a form: the same for each component that asks by this name. */
export function typed<T>(name: string, empty: T): { now: T } {
  if (!all.has(name)) {
    const it = $state({ now: recall<T>(name) ?? structuredClone(empty), empty });
    // An effect that starts inside a component misses a change made while that component is destroyed.
    queueMicrotask(() => store(name, () => it.now));
    all.set(name, it);
  }
  return all.get(name) as { now: T };
}
