// Words the node's problems and advice with the names of this page's controls, where the node names commands. Each is chosen by its code.

import type { ImportMessage } from '../lib/answers';
import { Problem, explain } from '../lib/api';
import { t } from './texts';

/** Explains the errors of one form. `texts` has its own words for some problem types. */
export const explainWith = (texts: Record<string, string>) => (error: unknown): string =>
  (error instanceof Problem ? texts[error.kind] : undefined) ?? explain(error);

const { importing: control, remedies } = t;

const IMPORT_REMEDIES: Record<string, string> = {
  column: remedies.column,
  forget_column: remedies.renamedColumn,
  status: remedies.choose(control.meanings.status),
  ignore_status: remedies.ignoreStatus(control.meanings.text),
  hidden: remedies.select(control.includeHidden),
  sheet: remedies.sheet(control.readSheet),
  same_list: remedies.sameList(control.source, control.sameList),
  source: remedies.source(control.source),
  id_prefix: remedies.idPrefix(control.idPrefix, control.overwrite),
  overwrite: remedies.overwrite(control.overwrite),
  calendar: remedies.choose(control.calendar),
  amend: remedies.amend(control.amend, control.overwrite),
  reinstate: remedies.reinstate,
};

/** The whole message for an import's error about one of these fields. */
const IMPORT_FIELDS: Record<string, string> = {
  ID: remedies.changedId(control.changedIds),
  owner: remedies.owner(control.owner),
  date_order: remedies.dateOrder(control.dateOrder),
  encoding: remedies.encoding,
};

/** `cause` is the node's English text, and `remedy` is in the user's language. Either can be empty. */
export function importAdvice({ reason, advice, path }: ImportMessage): { cause: string; remedy: string } {
  const whole = IMPORT_FIELDS[path ?? ''];
  if (whole) return { cause: '', remedy: whole };

  const remedy = advice && IMPORT_REMEDIES[advice.remedy];
  return remedy ? { cause: `${advice.cause}.`, remedy } : { cause: reason, remedy: '' };
}

export const explainImport = (error: unknown): string => (error instanceof Problem ? IMPORT_FIELDS[error.path] : undefined) ?? explain(error);

/** The doctor's checks that need no terminal, each with the view that settles it. */
export const CHECK_REMEDIES: Record<string, { view: 'systems' | 'tokens' | 'offices' | 'users'; text: string }> = {
  integrations: { view: 'systems', text: remedies.integrations(t.systems.resume, t.systems.test) },
  flagged_deliveries: { view: 'systems', text: remedies.flagged(t.systems.again) },
  remote_integrations: { view: 'systems', text: t.systems.theirs },
  tokens: { view: 'tokens', text: remedies.tokens },
  single_admin: { view: 'offices', text: remedies.secondAdmin(t.network.roles.admin) },
  ambiguous_users: { view: 'users', text: remedies.ownAddress },
};
