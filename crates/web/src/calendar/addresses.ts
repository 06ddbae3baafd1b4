// Reads a list of email addresses, as copied from a mail app or a spreadsheet.

import { nameOf, type Invitee } from './attendees';

/** An address in angle brackets with the name before it, or a bare address. Outlook leaves "Lee, Ann" unquoted. */
const MAILBOX = /[\s,;]*(?:("[^"]*"|[^<>@;\n]*)\s*<([^\s<>]+)>|([^\s,;<>"]+))[\s,;]*/gy;
const EMAIL = /^[^\s@,;<>]+@[^\s@,;<>]+\.[^\s@,;<>]+$/;

/** Empty unless the whole text consists of addresses, so that no guest is silently dropped. */
export function parseAddresses(text: string): Invitee[] {
  const matches = [...text.matchAll(MAILBOX)];
  const found = matches.map(([, name, bracketed, bare]) => {
    const address = (bracketed ?? bare ?? '').toLowerCase().replace(/^mailto:/, '');
    return { address, name: name?.replaceAll('"', '').trim() || nameOf(address) };
  });
  return matches.map(([match]) => match).join('') === text && found.every(({ address }) => EMAIL.test(address)) ? found : [];
}
