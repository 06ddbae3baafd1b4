// Mixes actions and views in one tab that never reloads. After each action, a view must read the same as in a browser that
// has just loaded it with empty storage. Replay a failure with FASTI_PAGE_SEEDS and FASTI_PAGE_ROUNDS.

import { expect, test, type Page, type Request } from '@playwright/test';
import { Office, dayFromToday, event, nodes } from './office';

const SEEDS = (process.env.FASTI_PAGE_SEEDS ?? '1').split(',').map(Number);
/** Each round has every action once, in random order. */
const ROUNDS = Number(process.env.FASTI_PAGE_ROUNDS ?? 1);

/** The visible text. The news since the last visit and announcements for screen readers belong to one browser. */
const textOf = (page: Page) =>
  page.locator('main').evaluate((main) => {
    const [walker, parts] = [document.createTreeWalker(main, NodeFilter.SHOW_TEXT), [document.title]];
    while (walker.nextNode()) {
      const parent = walker.currentNode.parentElement!;
      if (parent.checkVisibility() && !parent.closest('.since, .ahead, .hidden[aria-live]')) parts.push(walker.currentNode.textContent!.trim());
    }
    return parts.filter(Boolean);
  });

for (const seed of SEEDS) {
  test(`seed ${seed}`, async ({ browser }) => {
    test.setTimeout(ROUNDS * 240_000);
    let state = seed;
    const random = (bound: number) => Math.floor(((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32) * bound);
    const pick = <T>(items: T[]): T => items[random(items.length)]!;
    let count = 0;
    const newName = () => `Item${seed}n${++count}x`;

    const [tab, fresh] = [await Office.open(browser, nodes()[0]!), await Office.open(browser, nodes()[0]!, { serviceWorkers: 'block' })];
    await Promise.all([tab.logIn(), fresh.logIn()]);
    const { page } = tab;
    const storage = await fresh.page.context().newCDPSession(fresh.page);
    const offset = 1 + 3 * SEEDS.indexOf(seed);
    const [day, policy] = [dayFromToday(offset), newName()];
    const hour = () => `${10 + random(4)}:00`;
    const publish = (type: string, fields: object) => tab.post('/v1/publish', { type, payload: { policy_id: policy, ...fields } });
    await tab.api.put('/v1/four-eyes', { data: { on: false } });
    await publish('policy_start', { title: policy, start_date: dayFromToday(-9), 'fasti:implement_by': dayFromToday(-2) });

    /** Shows an event to act on: an existing one, or one that this tab has just added. */
    async function target() {
      await tab.calendar('Day', day);
      const { occurrences, events } = await tab.get(`/v1/events?expand=true&from=${day}&to=${day}&zone=America/Denver`);
      const titles: string[] = occurrences
        .filter(({ uid, recurrence_id }: { uid: string; recurrence_id: string | null }) => !uid.startsWith('policy') && !recurrence_id)
        .map(({ uid }: { uid: string }) => events.find((view: { uid: string }) => view.uid === uid).event)
        .flatMap(({ title, status }: { title: string; status?: string }) => (status === 'cancelled' ? [] : [title]));
      const title = titles.length > 0 && random(2) ? pick(titles.sort()) : newName();
      if (!titles.includes(title)) await tab.add(`${title} ${hour()}`);
      return tab.event(title);
    }
    async function open() {
      await (await target()).press('Enter');
      await tab.edit();
    }
    async function maybeUndo(notice: string) {
      if (random(3)) return tab.dismiss(notice);
      await tab.undo(notice);
      await tab.dismiss('Undone');
    }

    const calendarActions = {
      async rename() {
        await open();
        await tab.enter('Title', newName());
        await maybeUndo('was updated');
      },
      async reschedule() {
        await open();
        await tab.enter('Start date', dayFromToday(offset + 1));
        await maybeUndo('was moved');
      },
      async drag() {
        const entry = await target();
        await entry.hover({ position: { x: 5, y: 8 } });
        const { x, y } = (await entry.boundingBox())!;
        await page.mouse.down();
        await page.mouse.move(x + 5, y + 72, { steps: 3 });
        await page.mouse.up();
        await maybeUndo('was moved');
      },
      async delete() {
        await open();
        await tab.button('Delete').click();
        await maybeUndo('was deleted');
      },
      async 'cancel while another user edits'() {
        await open();
        await tab.panel.getByLabel('Title').fill('Never saved');
        await tab.patch(page.url().split('/').at(-1)!, { title: newName() });
        await tab.button('Cancel').click();
      },
      async 'edit a series'() {
        const title = newName();
        await tab.post('/v1/events', event(title, offset - 1, hour(), { recurrenceRules: [{ frequency: 'daily', count: 3 }] }));
        await tab.calendar('Day', day);
        await tab.event(title).press('Enter');
        await tab.edit();
        await tab.panel.getByLabel(pick(['This event', 'This and following events', 'All events'])).check();
        await tab.enter('Title', newName());
        await maybeUndo('was updated');
      },
    };
    const propose = () => publish('policy_update', { title: newName(), description: newName(), 'fasti:review': 'proposal' });
    const policyActions = {
      async approve() {
        await propose();
        await tab.go('today');
        await page.locator(`.need a[href$="${policy}/review"]`).getByText('Review', { exact: true }).click();
        await tab.approveShown();
        await expect.poll(() => tab.get(`/v1/policies/${policy}`)).toMatchObject({ changed: false });
      },
      async 'another user rejects'() {
        await propose();
        await tab.post(`/v1/policies/${policy}/reject`, { reason: newName() });
      },
      'another user signs off': () => tab.post(`/v1/policies/${policy}/sign-off`, {}),
    };
    const calendarViews = ['today', ...['day', 'week', 'month', 'list'].map((view) => `calendar/${view}/${day}`)];
    const policyViews = ['today', 'policies', 'compliance', `policies/${policy}`, `calendar/week/${day}`];

    const trail: string[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const deck = Object.entries({ ...calendarActions, ...policyActions });
      while (deck.length > 0) {
        const [name, act] = deck.splice(random(deck.length), 1)[0]!;
        const view = pick(name in calendarActions ? calendarViews : policyViews);
        trail.push(`${name} > ${view}`);
        await test.step(trail.at(-1)!, async () => {
          await act();
          if (random(2)) await tab.go(pick([...calendarViews, ...policyViews, 'rooms', 'users']));
          await tab.go(view);
          await fresh.page.goto('about:blank');
          await storage.send('Storage.clearDataForOrigin', { origin: fresh.node.http, storageTypes: 'local_storage,indexeddb,cache_storage' });
          let pending = 0;
          const track = (change: number) => (request: Request) => void (pending += request.url().includes('/v1/stream') ? 0 : change);
          const [started, ended] = [track(1), track(-1)];
          fresh.page.on('request', started).on('requestfinished', ended).on('requestfailed', ended);
          await Promise.all([fresh.page.waitForResponse(/v1\/duties/), fresh.page.goto(`/#/${view}`)]);
          await expect(async () => {
            // Two pages that are still loading would also be equal.
            expect(pending).toBeLessThanOrEqual(0);
            expect(await textOf(page), trail.join('\n')).toEqual(await textOf(fresh.page));
          }).toPass({ timeout: 30_000, intervals: [100] });
          fresh.page.off('request', started).off('requestfinished', ended).off('requestfailed', ended);
          await expect(page.locator('.problem, .notice.error, .banner')).toHaveCount(0);
          expect(tab.complaints).toEqual([]);
          await page.keyboard.press('Escape');
        });
      }
    }
    await tab.close();
    await fresh.close();
  });
}
