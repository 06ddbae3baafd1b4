// One event stream for all tabs. Browsers allow six connections to a host, so six tabs with their own streams would block
// every other request. The tab that holds a lock reads the stream and relays it.

export type StreamEvent = { kind: 'open'; hasGap: boolean } | { kind: 'lost' } | { kind: 'entry'; uids: string[] };
type Message = StreamEvent | { kind: 'ping' } | { kind: 'pong'; state: StreamEvent | null };

const NAME = 'fasti-stream';
const RETRY_MS = 2000;
/** A tab that is silent for this long is taken to be frozen, as background tabs on phones are. */
const PING_MS = 3000;

/** Reports the node's changes until `signal` aborts. */
export function followStream(report: (event: StreamEvent) => void, signal: AbortSignal) {
  // Locks need HTTPS or localhost.
  if (!('locks' in navigator)) return readStream(report, signal);
  const channel = new BroadcastChannel(NAME);
  let state: StreamEvent | null = null;
  let isReader = false;
  let turn: AbortController | undefined;
  let takeover: ReturnType<typeof setTimeout> | undefined;

  const send = (message: Message) => channel.postMessage(message);
  function receive(event: StreamEvent) {
    if (event.kind !== 'entry') state = event;
    report(event);
  }

  function requestLock(steal = false) {
    turn?.abort();
    isReader = false;
    const own = (turn = new AbortController()).signal;
    const read = async () => {
      if (own.aborted) return;
      isReader = true;
      clearTimeout(takeover);
      readStream((event) => {
        receive(event.kind === 'open' ? { kind: 'open', hasGap: steal || state !== null } : event);
        send(event.kind === 'open' ? { kind: 'open', hasGap: true } : event);
      }, own);
      await new Promise((release) => own.addEventListener('abort', release));
    };
    navigator.locks.request(NAME, steal ? { steal } : { signal: own }, read).catch(() => {
      // Either another tab took over, or the browser's settings forbid locks.
      if (isReader && !own.aborted) requestLock();
      else void read();
    });
  }

  function ping() {
    if (isReader) return;
    clearTimeout(takeover);
    if (!document.hidden) takeover = setTimeout(() => requestLock(true), PING_MS);
    send({ kind: 'ping' });
  }

  channel.onmessage = ({ data }: MessageEvent<Message>) => {
    if (data.kind === 'ping') return void (isReader && send({ kind: 'pong', state }));
    clearTimeout(takeover);
    if (data.kind !== 'pong') receive(data);
    else if (data.state && data.state.kind !== state?.kind) receive(data.state.kind === 'open' ? { kind: 'open', hasGap: false } : data.state);
  };
  const timer = setInterval(() => document.hidden || ping(), 5 * PING_MS);
  document.addEventListener('visibilitychange', ping, { signal });
  signal.addEventListener('abort', () => {
    clearInterval(timer);
    clearTimeout(takeover);
    turn?.abort();
    channel.close();
  });
  requestLock();
  ping();
}

function readStream(report: (event: StreamEvent) => void, signal: AbortSignal) {
  let source: EventSource | undefined;
  let retry: ReturnType<typeof setTimeout> | undefined;
  function close() {
    clearTimeout(retry);
    source?.close();
  }
  function lost() {
    close();
    retry = setTimeout(open, RETRY_MS);
    report({ kind: 'lost' });
  }
  function open() {
    close();
    source = new EventSource('/v1/stream?entries_only=true');
    source.onopen = () => report({ kind: 'open', hasGap: false });
    source.onerror = lost;
    source.addEventListener('entry', ({ data }: MessageEvent<string>) => report({ kind: 'entry', uids: (JSON.parse(data) as { uids: string[] }).uids }));
  }
  // A stream over a network that is gone can stay silent for minutes.
  addEventListener('offline', lost, { signal });
  addEventListener('online', () => source?.readyState === EventSource.CLOSED && open(), { signal });
  signal.addEventListener('abort', close);
  open();
}
