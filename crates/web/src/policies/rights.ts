// The web UI's one copy of the core's `permissions::check_approver`. It only selects texts and buttons: the node checks each request.

import { directory } from '../lib/directory.svelte';
import { login } from '../lib/session.svelte';

const isApprovingOffice = (): boolean => directory.offices.some(({ self, roles }) => self && roles.includes('approver'));

/** Whether both the user and their office have the role. */
export const isApprover = (): boolean => (login.isOperator || login.now?.role === 'approver') && isApprovingOffice();
