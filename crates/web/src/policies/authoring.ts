// The forms with which authors change policies. They load on demand, so that reading a policy does not wait for them.

import './styles';

export { default as ConflictCard } from '../conflicts/ConflictCard.svelte';
export { default as Actions } from './Actions.svelte';
export { removeAmendment } from './removal';
export { default as Editor } from './Editor.svelte';
export { default as MeetingDialog } from './MeetingDialog.svelte';
export { default as NewPolicy } from './NewPolicy.svelte';
export { correctionOf, draftOf, pendingDraftOf } from './proposal';
export { revisionsOf } from './revisions';
export { default as StayDialog } from './StayDialog.svelte';
