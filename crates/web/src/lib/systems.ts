// Reads whether each office's external systems are up to date, and words the node's answer.

import type { SystemCondition, SystemList, SystemSummary } from './answers';
import { reading } from './read.svelte';
import { t } from './texts';

/** Attempts and other offices' reports change without any entry. */
const EVERY_MS = 1500;

export const readSystems = () => reading(() => '/v1/systems', (list: SystemList) => list.systems, () => true, EVERY_MS);

/** Each condition's key in `t.states`. */
export const STATES: Record<SystemCondition, keyof typeof t.states> = {
  gone: 'gone',
  paused: 'paused',
  failing: 'failing',
  needs_attention: 'needsAttention',
  dead: 'dead',
  retrying: 'retrying',
  late: 'behind',
  missing: 'missing',
  unknown: 'unknown',
  sending: 'sending',
  maybe_missing: 'maybeMissing',
  up_to_date: 'holds',
};

/** Such as "3 changes pending". Empty if nothing is queued. */
export const queueOf = ({ pending, dead }: Pick<SystemSummary, 'pending' | 'dead'>): string =>
  [pending > 0 && t.systems.pending(pending), dead > 0 && t.systems.dead(dead)].filter(Boolean).join(', ');
