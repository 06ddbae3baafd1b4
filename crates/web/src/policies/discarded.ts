// A discarded change leaves its proposal open, so that its author can revise it. It no longer awaits approval.

import type { Standing } from '../lib/answers';
import type { Policy } from '../lib/types';
import { differences } from './differences';

type View = Pick<Policy, 'state' | 'changed' | 'disputed' | 'content' | 'proposed'>;

/** Whether a published policy's only proposals are for a discarded change. */
export const isDiscarded = ({ state, changed, content, proposed }: View, standing: Standing | undefined): boolean =>
  state === 'proposed' && !changed && !['draft', 'cancelled'].includes(standing ?? 'draft') && proposed.every((proposal) => differences(content, proposal.content).length > 0);

/** The policy with the state that it would have without those proposals. */
export const withoutDiscarded = (policy: View, standing: Standing | undefined): View => (isDiscarded(policy, standing) ? { ...policy, state: 'draft' } : policy);
