// The offices, calendars and rooms that there are: read once for all views.

import type { Me, Office, OfficeList, PolicySettings, Signature } from './answers';
import { palette } from './colours';
import { reading, type Read } from './read.svelte';
import { roomLabel } from './rooms';
import { login } from './session.svelte';
import { t } from './texts';
import { isKnownZone } from './time';
import type { CalendarInfo, Resource, Status } from './types';

/** The calendar of events that name none. */
export const DEFAULT_CALENDAR = 'default';
const POLICIES = 'policies';
/** Links drop and systems begin to fail without any change. */
const STATUS_MS = 10_000;

class Directory {
  #calendars!: Read<CalendarInfo[]>;
  #rooms!: Read<Resource[]>;
  #me!: Read<Me>;
  #known!: Read<Office[]>;
  #dayZone!: Read<string>;
  status!: Read<Status>;

  /** To be called by the outermost component, before anything is asked of this. */
  read() {
    this.#calendars = reading(() => login.isKnown && '/v1/calendars', (it: { calendars: CalendarInfo[] }) => it.calendars);
    this.#rooms = reading(() => login.isKnown && '/v1/resources', (it: { resources: Resource[] }) => it.resources);
    this.status = reading(() => login.isKnown && '/v1/status', (it: Status) => it, undefined, STATUS_MS);
    this.#me = reading(() => login.isUser && '/v1/me', (me: Me) => me, () => false);
    this.#known = reading(() => login.isKnown && '/v1/offices', (list: OfficeList) => list.offices, () => false);
    this.#dayZone = reading(() => login.isKnown && '/v1/policy-settings', (settings: PolicySettings) => settings.time_zone);
  }

  me = $derived.by(() => this.#me.value);
  isMe = (address: string) => address === this.me?.address || (this.me?.addresses?.includes(address) ?? false);
  /** Whether this user signed. Their name in the log stays as it was after a renaming, and is "Ben (2)" if an earlier user was Ben. */
  isOwn = ({ office, person = '' }: Signature): boolean => office === login.now?.office && person === (this.me?.author ?? login.now?.name ?? '');
  /** Whether this user, at this office, can change the network's offices and settings. */
  isAdmin = $derived.by(() => this.offices.some(({ may }) => may?.includes('edit')));
  /** The time zone in which policies' days begin. Undefined until it is read, or if the browser does not know it. */
  dayZone = $derived.by(() => (this.#dayZone.value && isKnownZone(this.#dayZone.value) ? this.#dayZone.value : undefined));
  rooms = $derived.by(() => this.#rooms.value ?? []);
  offices = $derived.by(() => [...(this.status.value?.members ?? [])].sort((a, b) => a.name.localeCompare(b.name)));

  /** Those that events can be in. */
  calendars = $derived.by(() => {
    const told = (this.#calendars.value ?? []).filter((it) => it.id !== POLICIES);
    const usual = told.find((it) => it.id === DEFAULT_CALENDAR);
    const title = usual && usual.title !== usual.id ? usual.title : t.calendar.title;
    return [{ id: DEFAULT_CALENDAR, title, color: usual?.color ?? null }, ...told.filter((it) => it !== usual)];
  });

  colourOf = $derived(palette(this.calendars));
  calendarName = (id: string) => this.calendars.find((it) => it.id === id)?.title ?? (id === POLICIES ? t.policies.title : id);
  /** Empty if the default calendar is the only one. */
  calendarLabel = (id: string) => (id === DEFAULT_CALENDAR && this.calendars.length === 1 ? '' : this.calendarName(id));
  #roomNames = $derived.by(() => new Map(this.rooms.map((room) => [room.id, roomLabel(room)])));
  roomName = (id: string) => this.#roomNames.get(id) ?? '';
  /** The current or former office that has had a key, as of loading the page. */
  officeWith = (key: string) => this.#known.value?.find(({ keys }) => keys.some((own) => own.key === key));
  officeName = (id: string | undefined) => this.offices.find((it) => it.office === id)?.name ?? '';
}

export const directory = new Directory();
