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

interface CheckRemedy {
  /** The views with its controls. */
  views: ('systems' | 'tokens' | 'offices' | 'users' | 'rules' | 'holds')[];
  /** Without it, the node's remedy is shown. Backticks enclose a command. */
  text?: string;
}

/** The doctor's checks for which this page has a control. The others need a terminal, so they keep the node's commands. */
export const CHECK_REMEDIES: Record<string, CheckRemedy> = {
  integrations: { views: ['systems'], text: remedies.integrations(t.systems.resume, t.systems.test) },
  flagged_deliveries: { views: ['systems'], text: remedies.flagged(t.systems.again) },
  remote_integrations: { views: ['systems'], text: t.systems.theirs },
  sync_loops: { views: ['systems'], text: remedies.syncLoop('`fasti subscription edit NAME --option two_way=true`', t.systems.again) },
  tokens: { views: ['tokens'], text: remedies.tokens },
  single_admin: { views: ['offices'], text: remedies.secondAdmin(t.network.roles.admin) },
  duplicate_names: { views: ['offices'], text: remedies.renameOffice(t.event.edit) },
  erasures: { views: ['offices'] },
  ambiguous_users: { views: ['users'], text: remedies.ownAddress },
  restored_access: { views: ['users', 'systems'], text: remedies.restoredAccess(t.systems.remove, t.event.edit) },
  required_approval: { views: ['rules'], text: remedies.requireApproval(t.rules.approval) },
  unmatched_names: { views: ['systems', 'holds'], text: remedies.unmatched(t.event.edit, t.holds.release) },
};
