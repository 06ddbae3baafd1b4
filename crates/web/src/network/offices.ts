// Formats a status as the offices and links that the map and the table show.

import type { Member, Reach, Status, Subscription, SystemCondition, SystemSummary } from '../lib/answers';
import { STATES, queueOf } from '../lib/systems';
import { t } from '../lib/texts';
import { atMoment } from '../lib/time';
import { words } from '../texts/network';

/** A color, which always comes with a text or a shape. */
export type Tone = 'plain' | 'good' | 'waiting' | 'bad' | 'unknown';

const TONES: Record<SystemCondition, Tone> = {
  gone: 'bad',
  paused: 'bad',
  failing: 'bad',
  needs_attention: 'bad',
  dead: 'bad',
  retrying: 'bad',
  late: 'bad',
  missing: 'bad',
  unknown: 'unknown',
  sending: 'waiting',
  maybe_missing: 'waiting',
  up_to_date: 'plain',
};

export interface SystemView {
  name: string;
  tone: Tone;
  state: string;
  /** Why it fails, as far as this node knows. */
  reason: string;
}

export interface OfficeView {
  id: string;
  name: string;
  isSelf: boolean;
  isOnline: boolean;
  tone: Tone;
  /** Such as "Up to date" or "Offline". */
  state: string;
  /** The last contact, the last dial error and the like. */
  reasons: string[];
  /** Whether it has confirmed receipt of the chosen policy. Undefined without one. */
  holds: boolean | undefined;
  /** Undefined if this node does not know the office's links. */
  peers: string[] | undefined;
  systems: SystemView[];
}

export interface Link {
  ends: [OfficeView, OfficeView];
  /** `own` and `down` links start at this office, and a peer has reported a `peer` link. */
  kind: 'own' | 'peer' | 'down' | 'unknown';
}

/** This office first, and then the others by name. */
export function officesOf(status: Status, allSystems: SystemSummary[], subscriptions: Subscription[]): OfficeView[] {
  const members = status.members.filter((member) => !member.unused_key).sort((a, b) => Number(b.self) - Number(a.self) || a.name.localeCompare(b.name, undefined, { numeric: true }));
  return members.map((member) => {
    const holds = status.policy?.offices.find(({ office }) => office === member.office)?.holds;
    const systems = allSystems.filter(({ office }) => office === member.office);
    const errorOf = ({ name }: SystemSummary) => (member.self && subscriptions.find((own) => own.name === name)?.problem) || '';
    return {
      id: member.office,
      name: member.name,
      isSelf: member.self,
      isOnline: member.connected && !member.stalled,
      ...presenceOf(member, status, holds),
      reasons: reasonsOf(member, status),
      holds,
      peers: status.topology?.links.find(({ office }) => office === member.office)?.peers,
      systems: systems.map((system) => systemOf(system, member, status.policy, errorOf(system))),
    };
  });
}

function presenceOf(member: Member, { isolated }: Status, holds: boolean | undefined): { tone: Tone; state: string } {
  // This comes first, because a stalling link is down half of the time.
  if (member.stalled) return { tone: 'bad', state: t.states.stalled };
  // An isolated office cannot tell whether the others are running.
  if (isolated) return member.self ? { tone: 'bad', state: words.cutOff } : { tone: 'unknown', state: t.sync.unknown };
  if (!member.connected) return { tone: 'bad', state: t.states.away };
  if (member.duplicate) return { tone: 'bad', state: words.duplicate };
  if (holds !== undefined) return holds ? { tone: 'good', state: words.received } : { tone: 'waiting', state: words.noReceipt };
  if (member.ahead) return { tone: 'plain', state: t.states.ahead };
  return member.up_to_date ? { tone: 'plain', state: t.states.holds } : { tone: 'waiting', state: t.sync.syncing };
}

function reasonsOf(member: Member, status: Status): string[] {
  const contact = (time: number | null) => (time === null ? words.neverSeen : words.lastSeen(atMoment(time)));
  if (member.self) return status.isolated ? [contact(status.last_contact)] : [];
  const behind = member.behind > 0 ? [t.network.behind(member.behind)] : [];
  if (member.stalled) return [...behind, words.stallHint];
  if (member.connected) return [...behind, ...(status.peers.includes(member.office) ? [] : [words.relayed])];
  const error = status.topology?.dial_errors[member.office];
  return [contact(member.last_seen), ...behind, ...(error ? [words.dialError(error)] : [])];
}

/** The node's verdict on a system, or on the chosen policy at that system. */
function systemOf(system: SystemSummary, member: Member, reach: Reach | undefined, error: string): SystemView {
  const { office, name, condition } = system;
  const view = (tone: Tone, state: string, reason = '') => ({ name, tone, state, reason });
  const isFault = TONES[condition] === 'bad' && condition !== 'missing';
  if (!reach || isFault) {
    const hasError = isFault && condition !== 'paused';
    const cause = member.self ? error : words.reasonAt(member.name);
    const facts = [queueOf(system), system.missing > 0 && t.systems.lacks(system.missing), hasError && cause];
    return view(TONES[condition], t.states[STATES[condition]], facts.filter(Boolean).join(' · '));
  }

  const missing = reach.missing?.find((row) => row.office === office && row.system === name);
  if (missing) return view('bad', words.missing, t.systems[missing.outdated ? 'outdated' : 'missing'](name, member.name));

  const progress = reach.offices.find((row) => row.office === office)?.systems.find((row) => row.name === name)?.status;
  // A confirmation stays true while its office is offline. Any other report may be outdated.
  if (progress === 'confirmed') return view('good', words.confirmed);
  if (condition === 'unknown' || progress === 'unknown') return view('unknown', t.sync.unknown);
  return progress === 'pending' ? view('waiting', words.pending) : view('unknown', words.notSubscribed);
}

/** One link for each pair of offices, unless the pair is known to have none. A missing link to an offline office is `down`. */
export function linksOf(offices: OfficeView[]): Link[] {
  return offices.flatMap((a, index) =>
    offices.slice(index + 1).flatMap((b): Link[] => {
      const ends: Link['ends'] = [a, b];
      if (a.isSelf) return a.peers?.includes(b.id) ? [{ ends, kind: 'own' }] : b.isOnline ? [] : [{ ends, kind: 'down' }];
      const reports = [a.peers?.includes(b.id), b.peers?.includes(a.id)];
      return reports.includes(false) ? [] : [{ ends, kind: reports.includes(true) ? 'peer' : 'unknown' }];
    }),
  );
}

export const hasProblem = (office: OfficeView) => office.tone === 'bad' || office.systems.some(({ tone }) => tone === 'bad');

export function describeLinks({ id, peers }: OfficeView, offices: OfficeView[]): string {
  if (!peers) return t.sync.unknown;
  const linked = offices.filter((other) => peers.includes(other.id)).map(({ name }) => name).sort();
  return linked.length === 0 ? words.none : offices.every((other) => other.id === id || peers.includes(other.id)) ? words.allLinks : linked.join(', ');
}
