// Saves a user's email addresses, and asks before one of them passes from another user.

import { Problem } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { Declined } from '../lib/surprises';
import { t } from './texts';

/** `write` adds its argument to the request. A refused request has changed nothing. */
export async function withAddresses<T>(write: (choice: { reuse_addresses?: true }) => Promise<T>): Promise<T> {
  try {
    return await write({});
  } catch (error) {
    if (!(error instanceof Problem && error.kind === 'address-taken')) throw error;
  }

  const { addressTaken: title, passesMeetings: text, passOn: action } = t.handOver;
  if (!(await confirm({ title, text, action, isDanger: true }))) throw new Declined();
  return write({ reuse_addresses: true });
}
