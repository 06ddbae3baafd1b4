// Turns the setup form of an integration into a subscription request, and a subscription back into that form.

import { isObject } from '../lib/patch';
import type { JsonObject, Subscription } from '../lib/types';

export const SERVICES = ['outlook', 'google', 'caldav', 'feed', 'webhook'] as const;
export type Service = (typeof SERVICES)[number];

export const isSynced = (service: Service): boolean => service !== 'feed' && service !== 'webhook';

type GoogleKey = JsonObject & { client_email: string };

export const emptySetup = () => ({
  name: '',
  url: '',
  /** The choice for a stored HTTP URL that has no kind. */
  kind: null as Subscription['kind'],
  /** The mailbox, calendar ID or user name. */
  account: '',
  secret: '',
  tenant: '',
  clientId: '',
  objectId: '',
  key: null as GoogleKey | null,
  remoteName: '',
  owner: '',
  /** A Fasti calendar's ID, or empty for all. */
  calendar: '',
  direction: 'send' as 'send' | 'receive' | 'both',
  includesExisting: true,
  isApprovedOnly: false,
  isWorkingCopy: false,
  api: '',
  tokenUrl: '',
  scope: '',
});
export type Setup = ReturnType<typeof emptySetup>;

const KEY_BYTES_MAX = 65_536;

/** Null unless the file is a service account's key. */
export async function parseGoogleKey(file: File): Promise<GoogleKey | null> {
  try {
    const key: unknown = file.size <= KEY_BYTES_MAX && JSON.parse(await file.text());
    return isObject(key) && typeof key.client_email === 'string' && typeof key.private_key === 'string' ? (key as GoogleKey) : null;
  } catch {
    return null;
  }
}

/** Empty fields are left out of the request. */
const given = (text: string) => text.trim() || undefined;

function caldavUrl({ url, account, secret }: Setup): string {
  const credentials = account.trim() && `${encodeURIComponent(account.trim())}:${encodeURIComponent(secret)}@`;
  return url.trim().replace(/^(?:http|caldav)(s?):\/\//i, (_, secure: string) => `caldav${secure.toLowerCase()}://${credentials}`);
}

export function requestOf(service: Service, setup: Setup): JsonObject {
  const [name, url, account] = [setup.name.trim(), setup.url.trim(), setup.account.trim()];
  const calendars = setup.calendar === '' ? [] : [setup.calendar];
  const synced = (callback_url: string, options: JsonObject) =>
    ({ name, callback_url, calendars, direction: setup.direction, options: { calendar: calendars[0], ...options } });
  switch (service) {
    case 'outlook': {
      const oauth = { tenant: given(setup.tenant), client_id: given(setup.clientId), client_secret: given(setup.secret), token_uri: given(setup.tokenUrl), scope: given(setup.scope) };
      return synced(`microsoft://${account}`, { oauth, api: given(setup.api) });
    }
    case 'google':
      return synced(`google://${account}`, { oauth: setup.key, api: given(setup.api) });
    case 'caldav':
      return synced(caldavUrl(setup), { name: given(setup.remoteName), address: given(setup.owner) });
    case 'feed':
      return { name, callback_url: url, kind: 'feed' };
    case 'webhook': {
      // The node has the defaults, so the request names only what the user opted for.
      const start = setup.includesExisting ? undefined : 'now';
      const options = setup.isWorkingCopy ? { effective: false } : undefined;
      return { name, callback_url: url, kind: 'webhook', calendars, approved: setup.isApprovedOnly, start, options };
    }
  }
}

const SCHEMES: Record<string, Service> = { microsoft: 'outlook', google: 'google', caldav: 'caldav', caldavs: 'caldav' };

/** Null for a target that the web UI does not set up, such as a broker. */
export const serviceOf = ({ kind, url }: Subscription): Service | null => kind ?? SCHEMES[url.split(':')[0]!.toLowerCase()] ?? null;

/** An earlier release stored such a URL without a kind. It stays paused until it has one. */
export const needsKind = ({ kind, url }: Subscription): boolean => kind === null && /^https?:/i.test(url);

/** The form for editing. The node returns no credentials, so those fields are empty. */
export function setupOf(system: Subscription): Setup {
  const { name, url, calendars, direction, approved, options } = system;
  const isWorkingCopy = !approved && isObject(options) && options.effective === false;
  const setup = { ...emptySetup(), name, url, calendar: calendars.join('/'), direction, isApprovedOnly: approved, isWorkingCopy };
  const [, secure, user = '', rest] = /^caldav(s?):\/\/(?:([^/]*)@)?(.*)$/i.exec(url) ?? [];
  // Unlike `decodeURIComponent`, this accepts a stray percent sign.
  const account = new URLSearchParams(`user=${user.replace(/[+&]/g, encodeURIComponent)}`).get('user')!;
  return rest === undefined ? setup : { ...setup, url: `http${secure}://${rest}`, account };
}

/** The edit that has only what the user changed, so that hidden parts of the URL and all other options are kept. */
export function changesOf(system: Subscription, setup: Setup): JsonObject {
  const [service, before] = [serviceOf(system), setupOf(system)];
  const differs = (...fields: (keyof Setup)[]) => fields.some((field) => setup[field] !== before[field]);
  const changes: JsonObject = {};
  if (differs('name')) changes.name = setup.name.trim();
  if (service === 'caldav' && differs('url', 'account', 'secret')) changes.callback_url = caldavUrl(setup);
  else if (differs('url')) changes.callback_url = setup.url.trim();
  if (service === 'outlook' && differs('secret')) changes.set_options = { 'oauth/client_secret': setup.secret.trim() };
  if (differs('key')) changes.set_options = { oauth: setup.key };
  if (differs('kind')) changes.kind = setup.kind;
  if (differs('direction')) changes.direction = setup.direction;
  if (differs('calendar')) changes.calendars = setup.calendar === '' ? [] : [setup.calendar];
  if (differs('isApprovedOnly', 'isWorkingCopy')) Object.assign(changes, { approved: setup.isApprovedOnly, set_options: { effective: setup.isWorkingCopy ? false : null } });
  return changes;
}

/** The fields that an edit decides on, as the node returns them. It returns no credentials, so the URL that they are for stands in. */
export function fieldsAfter(system: Subscription, changes: JsonObject): JsonObject {
  const { callback_url: url, set_options: options, ...plain } = changes;
  const entries = Object.entries(isObject(options) ? options : {});
  const shown = entries.filter(([name]) => !name.startsWith('oauth'));

  const fields: JsonObject = { ...plain, options: Object.fromEntries(shown) };
  if (url !== undefined || shown.length < entries.length) fields.url = url ?? system.url;
  return fields;
}

/** Gives the application access to one mailbox only, as docs/calendar-sync.md describes. */
export function exchangeCommands({ clientId, objectId, account }: Setup): string {
  // PowerShell also ends a string at a typographic quote.
  const quoted = (value: string, placeholder: string) => `'${(given(value) ?? placeholder).replace(/['‘’‚‛]/g, '$&$&')}'`;
  const [client, object, mailbox] = [quoted(clientId, 'CLIENT_ID'), quoted(objectId, 'OBJECT_ID'), quoted(account, 'MAILBOX')];
  return [
    `New-ServicePrincipal -AppId ${client} -ObjectId ${object} -DisplayName Fasti`,
    `Set-Mailbox ${mailbox} -CustomAttribute1 fasti`,
    `New-ManagementScope -Name FastiMailbox -RecipientRestrictionFilter "CustomAttribute1 -eq 'fasti'"`,
    `New-ManagementRoleAssignment -App ${object} -Role "Application Calendars.ReadWrite" -CustomResourceScope FastiMailbox`,
  ].join('\n');
}
