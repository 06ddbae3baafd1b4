// Describes, filters and exports offices' progress on policies.

import type { Compliance, OfficeDuties, OverviewOffice, PolicyReport, Standing, VersionReport } from '../lib/answers';
import { login } from '../lib/session.svelte';
import { t } from './texts';
import { atWall, isDay } from '../lib/time';
import { APPLIES, CONFIRMED, LATE, MISSED, OPEN, OVERDUE, RECEIVED, SIGNED_OFF, type Progress, type Row } from './overview.svelte';
import { standingWord, statusWords } from './status';

/** Worst first. */
export const STAGES = ['overdue', 'missed', 'missing', 'open', 'late', 'received', 'confirmed', 'signed', 'exempt'] as const;
export type Stage = (typeof STAGES)[number];

/** The stages that apply, most important first. */
export function stagesOf(progress?: Progress): [Stage, ...Stage[]] {
  const bits = progress?.bits ?? 0;
  if (!(bits & APPLIES)) return ['exempt'];
  const receipt = progress?.standing === 'not_applicable' ? 'exempt' : bits & CONFIRMED ? 'confirmed' : bits & RECEIVED ? 'received' : 'missing';
  if (bits & (OVERDUE | MISSED)) return [bits & OVERDUE ? 'overdue' : 'missed', receipt];
  if (bits & OPEN) return receipt === 'missing' ? [receipt, 'open'] : ['open', receipt];
  return bits & SIGNED_OFF ? [bits & LATE ? 'late' : 'signed', receipt] : [receipt];
}

/** The worst stage among these offices, and the names of those that have it. */
export function worstOf(row: Row, offices: OverviewOffice[]): { stage: Stage; names: string[] } {
  // An auditor never signs off, so its receipt must not hide that all others have.
  const stages = offices.map(({ office }) => stagesOf(row.progress[office])[0]).map((stage, index, all) => (offices[index]!.auditor && stage !== 'missing' && all.includes('signed') ? 'exempt' : stage));
  const stage = STAGES.find((candidate) => stages.includes(candidate)) ?? 'exempt';
  return { stage, names: offices.filter((_, index) => stages[index] === stage).map(({ name }) => name) };
}

const NAMES_MAX = 4;

/** Some offices' names, or their number if there are many. */
export const describeOffices = (names: string[], total: number): string => (names.length > NAMES_MAX ? t.policies.heldBy(names.length, total) : names.join(', '));

/** An office's stages in words, then its due date and standing if they differ from the row's. `shown` is the row's standing. */
export function describeProgress(row: Row, office: string, shown = row.standing): string[] {
  const { standing, dueOn } = row.progress[office] ?? {};
  const stages = stagesOf(row.progress[office]).map((stage) => t.overview.stages[stage]);
  if (dueOn && dueOn !== row.implement_by) stages.push(t.signOff.due(atWall(dueOn, true)));
  return standing && standing !== shown && standing !== 'not_applicable' ? [...stages, standingWord(standing, row.stage)] : stages;
}

/** The facts that qualify a row's terms, confirmations and sign-offs. */
export function notesOf({ conflicts, missing_at, unapproved_at, signed_other_version }: Row): string[] {
  const notes = [];
  if (conflicts > 0) notes.push(`${t.timeline.conflicts(String(conflicts))}.`);
  if (missing_at) notes.push(t.confirmations.missing(missing_at.join(', ')));
  if (unapproved_at) notes.push(t.confirmations.unapproved(unapproved_at.join(', ')));
  if (signed_other_version) notes.push(t.confirmations.otherVersion(signed_other_version.join(', ')));
  return notes;
}

/** The earliest due date among these offices, and the user's own office's if it is later. */
export function describeDue(row: Row, offices: OverviewOffice[]): string[] {
  const dueAt = ({ office }: OverviewOffice) => row.progress[office]?.dueOn;
  const describe = (day: string) => t.signOff.due(atWall(day, true));
  const first = offices.map(dueAt).filter(Boolean).sort()[0] ?? row.implement_by;
  const own = offices.find(({ office }) => office === login.now?.office);
  const ownDay = own && dueAt(own);
  return first ? [describe(first), ...(ownDay && ownDay !== first ? [`${own.name}: ${describe(ownDay)}`] : [])] : [];
}

/** A policy's sign-off requests, with the original one first. */
export const requestsOf = (compliance?: Compliance | null): string[] =>
  [...new Set(compliance?.offices.flatMap(({ duties }) => duties.map(({ request }) => request)))].sort((a, b) => Number(isDay(a)) - Number(isDay(b)) || a.localeCompare(b));

/** The stages that need nobody's attention. */
export const isWell = (stage: Stage): boolean => STAGES.indexOf(stage) > STAGES.indexOf('late');

/** `isMerge` marks the merge of concurrent edits. It has no entry of its own, and the next edit takes its number. */
export type Numbered = VersionReport & { number: number; isMerge: boolean };

/** Oldest first. */
export const numberedOf = (report?: PolicyReport): Numbered[] =>
  (report?.compliance?.version_numbers ?? []).map((number, index) => {
    const version = report!.versions[index]!;
    return { number, isMerge: report!.versions.slice(0, index).some(({ by }) => by.entry === version.by.entry), ...version };
  });

export const versionName = ({ number, isMerge }: Numbered): string => (isMerge ? t.reading.merge : t.reading.version(number));

export const ownDuties = (report?: PolicyReport) => report?.compliance?.offices.find(({ office }) => office === login.now?.office);
export const owedBy = (office?: OfficeDuties) => office?.duties.filter(({ state }) => state === 'open' || state === 'overdue') ?? [];
export const latestSignOff = (office?: OfficeDuties) => office?.sign_offs.filter(({ retracted }) => !retracted).at(-1);

/** The office's latest sign-off, if it needs no other. A correction keeps it. */
export const standingSignOff = (office?: OfficeDuties) => (owedBy(office).length > 0 || office?.duties.some(({ state }) => state === 'missed') ? undefined : latestSignOff(office));

export const FILTERS = ['all', 'current', 'overdue', 'missing', 'unsigned', 'pending'] as const;
export type Filter = (typeof FILTERS)[number];

/** A policy's standing at an office. Without one, it is the standing at the office that the policy binds most. */
export function standingOf(row: Row, office: string): Standing {
  // The node lists only the offices in the audience, and a proposal is not adopted anywhere.
  if (office === '' || row.standing === 'draft') return row.standing;
  return row.progress[office]?.standing ?? 'not_applicable';
}

const OVER: Standing[] = ['ended', 'cancelled', 'superseded'];

/** With an office's key, only that office's progress counts. `reader` is the office whose standings the view shows. */
export function matches(row: Row, filter: Filter, office: string, reader = office): boolean {
  if (office !== '' && !row.progress[office]) return false;
  const some = (test: (progress: Progress) => boolean) => (office === '' ? Object.values(row.progress).some(test) : test(row.progress[office]!));
  switch (filter) {
    case 'all': return true;
    case 'current': return standingOf(row, reader) === 'in_force';
    case 'overdue': return some(({ bits }) => (bits & OVERDUE) !== 0);
    case 'missing': return some(({ bits, standing }) => !(bits & RECEIVED) && standing !== 'not_applicable');
    case 'unsigned': return some(({ bits }) => (bits & (OPEN | OVERDUE)) !== 0);
    case 'pending': return row.proposed || row.change_pending;
  }
}

/** Overdue policies first, then those that await approval, then those in effect, and ended ones last; otherwise the latest effective date first. */
export function byUrgency(rows: Row[], office: string): Row[] {
  const ranked = rows.map((row) => ({ row, rank: matches(row, 'overdue', office) ? -1 : matches(row, 'pending', office) ? 0 : OVER.includes(standingOf(row, office)) ? 3 : standingOf(row, office) === 'in_force' ? 1 : 2, start: row.start ?? '' }));
  return ranked.sort((a, b) => a.rank - b.rank || Number(a.start < b.start) - Number(a.start > b.start)).map(({ row }) => row);
}

/** RFC 4180. Titles come from other offices, so a cell that a spreadsheet would run as a formula becomes text. */
const quoted = (cell: string) => `"${cell.replace(/^(?=\s*[=+\-@])/, "'").replaceAll('"', '""')}"`;

function csvOf(rows: Row[], offices: OverviewOffice[], reader: string): string {
  const noteOf = (row: Row) => [...(row.adopted_later ? [t.reading.adoptedLater(row.adopted_later)] : []), ...notesOf(row)].join(' ');
  const hasNotes = rows.some((row) => noteOf(row) !== '');
  const head = [t.policies.number, t.policies.name, t.systems.state, t.policies.first, t.policies.last, t.terms.due, ...offices.map(({ name }) => name)];
  if (hasNotes) head.push(t.overview.note);

  const line = (row: Row) => {
    const standing = standingOf(row, reader);
    const cell = (office: string) => {
      const signedOn = row.progress[office]?.signedOn;
      return [...describeProgress(row, office, standing), ...(signedOn ? [t.timeline.lastSignOff(signedOn)] : [])].join(', ');
    };
    const cells = [row.policy, row.title, statusWords(row, standing).join(', '), row.start ?? '', row.end ?? '', row.implement_by ?? '', ...offices.map(({ office }) => cell(office))];
    if (hasNotes) cells.push(noteOf(row));
    return cells;
  };
  // Excel needs the byte order mark to read UTF-8.
  return `\uFEFF${[head, ...rows.map(line)].map((cells) => `${cells.map(quoted).join(',')}\r\n`).join('')}`;
}

/** `reader` is the office whose standings the view shows. Empty for the whole network. */
export function downloadCsv(rows: Row[], offices: OverviewOffice[], day: string, reader: string) {
  const url = URL.createObjectURL(new Blob([csvOf(rows, offices, reader)], { type: 'text/csv' }));
  Object.assign(document.createElement('a'), { href: url, download: `fasti-policies-${day}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
