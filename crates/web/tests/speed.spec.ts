// How soon the page can be used with 50,000 events, on a slow line and a slow machine.

import { expect, test } from '@playwright/test';
import { Office, dayFromToday, nodes } from './office';

// What is recorded for failures would be measured as well.
test.use({ trace: 'off', screenshot: 'off' });
// A development build takes seconds for each batch of events.
test.use({ actionTimeout: 120_000 });

/** Without this, each step runs once and only has to complete. */
const IS_BENCHMARK = Boolean(process.env.FASTI_PAGE_BENCHMARK);
const EVENTS = 50_000;
const LATENCY_MS = 400;
const SLOWED = 4;

/** In milliseconds. */
const BARS = { 'first visit': 3000, 'second visit': 1500, 'next week': 100, 'an edit': 100, Save: 100 };

const median = (all: number[]) => [...all].sort((a, b) => a - b)[all.length >> 1]!;

/** Runs in the page, so that the driver's own work isn't measured: `drawn` gives the moment after the first frame that shows something. */
function stopwatch() {
  const drawn = (isThere: () => unknown) =>
    new Promise<number>((done) => {
      const watcher = new MutationObserver(() => {
        if (!isThere()) return;
        watcher.disconnect();
        const { port1, port2 } = new MessageChannel();
        port1.onmessage = () => done(performance.now());
        requestAnimationFrame(() => port2.postMessage(null));
      });
      watcher.observe(document, { subtree: true, childList: true, attributeFilter: ['class', 'title'] });
    });
  const first = () => document.querySelector('.period:not(.ahead) [data-entry]')?.ariaLabel;
  /** How long until the first event in sight is another. */
  const timed = async (act: () => void) => {
    const [before, begun] = [first(), performance.now()];
    const end = drawn(() => first() && first() !== before);
    act();
    return (await end) - begun;
  };
  Object.assign(window, { timed, drawn, usable: drawn(first) });
}
declare const usable: Promise<number>;
declare const drawn: (isThere: () => unknown) => Promise<number>;
declare const timed: (act: () => void) => Promise<number>;

test('the page can be used soon with 50,000 events, 400 ms away, on a phone', async ({ browser }) => {
  test.setTimeout(600_000);
  const core = await Office.open(browser, nodes()[0]!);
  const batch = 5000;
  for (let first = 0; first < EVENTS; first += batch) {
    const events = Array.from({ length: batch }, (_, n) => {
      // Spread over ten years, this week in the middle.
      const day = dayFromToday(((first + n) % 3650) - 1825);
      return { '@type': 'Event', title: `Event ${first + n}`, start: `${day}T${String(7 + (n % 11)).padStart(2, '0')}:00:00`, timeZone: 'America/Denver', duration: 'PT1H', 'fasti:calendar': `team ${n % 7}` };
    });
    await core.post('/v1/events', events);
  }
  await core.logIn();
  const { page } = core;
  const devtools = await page.context().newCDPSession(page);
  await page.addInitScript(stopwatch);
  await devtools.send('Network.enable');
  await devtools.send('Network.emulateNetworkConditions', { offline: false, latency: LATENCY_MS, downloadThroughput: -1, uploadThroughput: -1 });
  if (IS_BENCHMARK) await devtools.send('Emulation.setCPUThrottlingRate', { rate: SLOWED });
  const measure = async (name: keyof typeof BARS, runs: number, run: () => Promise<number>) => {
    if (!IS_BENCHMARK) return void (await run());
    const all: number[] = [];
    while (all.length < runs) {
      all.push(Math.round(await run()));
      // As long as somebody looks at it.
      await page.waitForTimeout(3000);
    }
    console.log(`${name}: ${median(all)} ms (bar ${BARS[name]}; ${all.join(', ')})`);
    // This measures; it fails only at what no busy machine explains.
    expect.soft(median(all), name).toBeLessThan(Math.max(2 * BARS[name], LATENCY_MS));
  };
  const visit = async (isFirst: boolean) => {
    await page.goto('/healthz');
    if (isFirst) {
      await devtools.send('Network.clearBrowserCache');
      await devtools.send('Storage.clearDataForOrigin', { origin: core.node.http, storageTypes: 'local_storage,indexeddb,service_workers,cache_storage' });
    }
    await page.goto('/#/calendar/week', { waitUntil: 'commit' });
    return page.evaluate(() => usable);
  };
  await measure('first visit', 3, () => visit(true));
  await measure('second visit', 5, () => visit(false));
  await measure('next week', 7, () => page.evaluate(() => timed(() => document.querySelector<HTMLElement>('[aria-label=Next]')!.click())));
  await core.edit(core.event('Event').first());
  await expect(core.panel).toContainText('Last changed');
  await measure('an edit', 5, () => page.evaluate(() => timed(() => {
    const title = document.querySelector<HTMLTextAreaElement>('.panel .title')!;
    title.value += '!';
    for (const kind of ['input', 'change']) title.dispatchEvent(new Event(kind, { bubbles: true }));
  })));
  // The grid already shows the draft, so this ends when the event's card replaces the editor.
  await measure('Save', 5, async () => {
    await core.edit();
    const title = core.panel.getByLabel('Title', { exact: true });
    await title.fill(`${await title.inputValue()}!`);
    const time = await title.evaluate(async ({ form, value }: HTMLTextAreaElement) => {
      const [begun, end] = [performance.now(), drawn(() => document.querySelector('.panel h2')?.textContent === value)];
      form!.requestSubmit();
      return (await end) - begun;
    });
    await core.dismiss('was updated');
    return time;
  });
  await expect(core.event('Event').first()).toContainText('!');
  await core.close();
});
