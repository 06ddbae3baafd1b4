// What happens elsewhere, as it happens: the node's stream of changes. Views say what they want to be told,
// and read again what they show; bursts are told once.

import { untrack } from 'svelte';
import { whenWritten } from './api';
import { followStream, type StreamEvent } from './stream';

export interface Change {
  /** Entries that came, also such as touch no event. */
  entries: number;
  /** Uids of events that were touched. */
  uids: Set<string>;
  /** Something may have been missed: read everything again. */
  whole: boolean;
  /** This page changed something: its reader waits to see that. */
  isOwn: boolean;
}

type Listener = (change: Change) => void;

/** How long a burst is collected: too short to be noticed. */
const BURST_MS = 80;

class Live {
  state = $state<'off' | 'connecting' | 'live' | 'lost'>('off');

  #following: AbortController | undefined;
  #listeners = new Set<Listener>();
  #burst: Change = nothing();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    whenWritten(() => this.#tell({ ...nothing(), isOwn: true }));
  }

  /** `isAgain`: after a time without a session, in which views learnt nothing. */
  start(isAgain: boolean) {
    this.stop();
    this.state = 'connecting';
    if (isAgain) this.#tell({ ...nothing(), whole: true });
    this.#following = new AbortController();
    followStream((event) => this.#receive(event), this.#following.signal);
  }

  stop() {
    this.#following?.abort();
    this.state = 'off';
  }

  #receive(event: StreamEvent) {
    if (event.kind === 'entry') return this.#tell({ ...nothing(), entries: 1, uids: new Set(event.uids) });
    // Reading after a loss also reveals an expired session. An entry may have arrived just before the first connection.
    this.#tell({ ...nothing(), entries: Number(this.state === 'connecting'), whole: event.kind === 'lost' || event.hasGap || this.state === 'lost' });
    this.state = event.kind === 'lost' ? 'lost' : 'live';
  }

  #tell(change: Change) {
    for (const uid of change.uids) this.#burst.uids.add(uid);
    this.#burst.entries += change.entries;
    this.#burst.whole ||= change.whole;
    this.#burst.isOwn ||= change.isOwn;
    this.#timer ??= setTimeout(() => {
      const burst = this.#burst;
      this.#burst = nothing();
      this.#timer = undefined;
      for (const listener of this.#listeners) listener(burst);
    }, BURST_MS);
  }

  /** For an effect: tells until the effect ends. */
  listen(listener: Listener): () => void {
    untrack(() => this.#listeners.add(listener));
    return () => this.#listeners.delete(listener);
  }
}

const nothing = (): Change => ({ entries: 0, uids: new Set(), whole: false, isOwn: false });

export const live = new Live();
