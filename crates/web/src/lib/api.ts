// The one way to the node: same origin, JSON, and problems as errors whose message says what to do.

import { isObject } from './patch';
import { t } from './texts';

/** What the node says of a request that it doesn't do (RFC 9457). */
export class Problem extends Error {
  constructor(
    readonly status: number,
    readonly kind: string,
    detail: string,
    /** The invalid field, if the node names one. */
    readonly path = '',
  ) {
    super(detail);
  }

  /** Somebody else was faster: what was edited is not what is there any more. */
  get isStale(): boolean {
    return this.status === 412;
  }
}

/** Whether the same request may do later: there is no line, no session, or the node is starting. */
export const isPassing = (error: unknown): boolean => error instanceof Problem && [0, 401, 429, 502, 503, 504].includes(error.status);

/** A line that is gone may stay silent for much longer. */
const PATIENCE_MS = 45_000;

let turn: Promise<unknown> = Promise.resolve();

/** Changes reach the node in the order in which somebody made them, however slow the line. A task must not wait for another. */
export function inTurn<T>(task: () => Promise<T>): Promise<T> {
  const done = turn.then(task);
  turn = done.catch(() => {});
  return done;
}

/** The number of this page's writes that have succeeded, or whose answers were lost. */
export let writeCount = 0;

let onWritten = () => {};

/** Called whenever this page has changed something, or has found it changed. */
export function whenWritten(then: () => void) {
  onWritten = then;
}

/** Makes the views read again, for a write that finished with further requests. */
export const announceWrite = () => onWritten();

let onLoggedOut = () => {};

/** Called whenever the node says that nobody is logged in. */
export function whenLoggedOut(then: () => void) {
  onLoggedOut = then;
}

/** The warnings of a write, and the code of each. */
export interface Warned {
  warnings?: string[];
  warning_codes?: string[];
}

let onUnconfirmed: ((refusal: Warned) => Promise<void>) | undefined;

/** Called with the effects for which the node refuses a write. Unless it throws, the write is confirmed and sent again. */
export function whenUnconfirmed(then: (refusal: Warned) => Promise<void>) {
  onUnconfirmed = then;
}

export interface Answer<T> {
  body: T;
  /** The same as it came. */
  text: string;
  /** Without quotes; empty if there is none. */
  etag: string;
}

/** A route takes the flag in its query or in its body. */
const isDryRun = (path: string, body: unknown): boolean => /[?&](dry_run|preview)=true(&|$)/.test(path) || (isObject(body) && body.dry_run === true);

export async function ask<T = unknown>(
  method: string,
  path: string,
  body?: unknown,
  headers: Record<string, string> = {},
  signal = AbortSignal.timeout(PATIENCE_MS),
): Promise<Answer<T>> {
  const init: RequestInit = { method, headers: { 'x-requested-with': 'fasti', ...headers }, signal };
  // The page words an event's labels itself.
  if (method === 'GET') init.headers = { ...init.headers, prefer: ['omit-labels', headers.prefer].filter(Boolean).join(', ') };
  if (body !== undefined) {
    init.body = body instanceof Blob ? body : JSON.stringify(body);
    init.headers = { 'content-type': body instanceof Blob ? 'application/octet-stream' : 'application/json', ...init.headers };
  }
  const mayWrite = method !== 'GET' && !['/v1/session', '/v1/merge', '/v1/availability'].includes(path);
  const isWrite = mayWrite && !isDryRun(path, body);
  let response: Response;
  let text: string;
  try {
    response = await fetch(path, init);
    text = await response.text();
  } catch {
    if (isWrite) writeCount++;
    throw new Problem(0, 'unreachable', t.problems.unreachable!);
  }
  const etag = (response.headers.get('etag') ?? '').replace(/^W\//, '').replaceAll('"', '');
  let answer: unknown = null;
  try {
    answer = text === '' ? null : JSON.parse(text);
  } catch {
    answer = text;
  }
  const hasWritten = isWrite && response.ok;
  const isStale = mayWrite && response.status === 412;
  if (hasWritten) writeCount++;
  if (hasWritten || isStale) onWritten();
  if (response.ok) return { body: answer as T, text, etag };
  const problem = (answer ?? {}) as Warned & { type?: string; detail?: string; path?: string };
  const kind = (problem.type ?? '').replace('urn:fasti:problem:', '');
  if (kind === 'needs-confirmation' && onUnconfirmed) {
    await onUnconfirmed(problem);
    return ask<T>(method, confirmed(path), body, headers);
  }
  if (response.status === 401 && path !== '/v1/session') {
    onLoggedOut();
    // The node's own text tells programs which header to send.
    throw new Problem(401, kind, t.frame.loggedOut);
  }
  // What isn't the node's own word is a proxy's, which can't reach it.
  if (problem.detail === undefined) throw new Problem(response.status, 'unreachable', t.problems.unreachable!);
  throw new Problem(response.status, kind, t.problems[kind] ?? problem.detail, problem.path);
}

export const get = async <T>(path: string, signal?: AbortSignal): Promise<T> =>
  (await ask<T>('GET', path, undefined, {}, signal)).body;
export const post = async <T>(path: string, body: unknown = {}): Promise<T> =>
  (await ask<T>('POST', path, body)).body;

/** The path of a write whose effects the user has accepted. */
export const confirmed = (path: string): string => (path.includes('?') ? path.replace('?', '?confirm=true&') : `${path}?confirm=true`);

export const segment = encodeURIComponent;

/** A path with a query; what is undefined or empty is left out. */
export function withQuery(path: string, parameters: Record<string, string | number | undefined>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined && value !== '') query.set(name, String(value));
  }
  return query.size > 0 ? `${path}?${query}` : path;
}

export const explain = (error: unknown): string => (error instanceof Error ? error.message : String(error));
