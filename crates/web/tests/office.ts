// An office as a test sees it: its page in a browser, and its node's API beside that.

import { readFileSync } from 'node:fs';
import { expect, request, test, type APIRequestContext, type Browser, type BrowserContext, type Locator, type Page, type Route } from '@playwright/test';

export interface Node {
  name: string;
  http: string;
  token: string;
  office: string;
  /** Its folder. */
  dir: string;
}

/** The nodes that were started for these tests: Core, Denver. */
export function nodes(): Node[] {
  const told = process.env.FASTI_NODES;
  if (!told) throw new Error('FASTI_NODES is missing: run these tests with .ci/test --test page');
  return JSON.parse(told) as Node[];
}

/**
 * Playwright tells each new window which colour scheme to prefer, and gives up if the browser doesn't know how. Firefox 153
 * doesn't; all else that the stories need it does. So that one command is left out.
 */
function keepColours(browser: Browser) {
  const session = (browser as any)._connection.toImpl(browser)._browserSession;
  const { send } = Object.getPrototypeOf(session);
  session.send = async (method: string, params: unknown) =>
    method === 'emulation.setMediaFeaturesOverride' ? {} : send.call(session, method, params);
}

/** "Tomorrow" has to be the same day from a story's first line to its last. */
async function notAtMidnight() {
  const MINUTE = 60_000;
  if (dayAt(Date.now()) === dayAt(Date.now() + MINUTE)) return;
  test.setTimeout(test.info().timeout + MINUTE);
  await new Promise((done) => setTimeout(done, MINUTE));
}

/** Scripts must import each other with the page's version, as they do when the node serves them. */
function serveFrom(dist: string, route: Route) {
  const { pathname, search } = new URL(route.request().url());
  const body = readFileSync(dist + pathname, 'utf8').replace(/\.\/\w+\.js/g, (name) => name + search);
  return route.fulfill({ body, contentType: pathname.endsWith('.css') ? 'text/css' : 'text/javascript' });
}

/** Turns off the ten-second limit on Undo, as a user can, so that a slow machine cannot miss it. */
export const keepNotices = (context: BrowserContext) =>
  context.addInitScript(() => {
    if (location.protocol === 'http:') localStorage.setItem('fasti-sends', 'false');
  });

/** Signing out reloads the page. The form that can appear before the reload loses what is typed into it. */
export async function signOut(page: Page, name: string) {
  await page.getByRole('banner').getByRole('button', { name, exact: true }).click();
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Sign out', exact: true }).click()]);
  await page.locator('main.alone').waitFor();
}

/** The routes that can change a policy's terms or standing. */
const POLICY_WRITE = /^\/v1\/(publish$|conflicts\/[^/]+\/approve$|events\/(policy|fasti-part)-[^/]+(\/split|\/edit|\/restore)?$|policies\/[^/]+\/(?!sign-off))/;

/** Complains of each write to a policy that the page confirms, although the node has not refused it and so named no effects. */
function requireRefusals(page: Page, complain: (text: string) => void) {
  const refused = new Set<string>();
  page.on('response', (response) => {
    if (response.status() === 409) refused.add(new URL(response.url()).pathname);
  });
  page.on('request', (request) => {
    const { pathname, searchParams } = new URL(request.url());
    const isConfirmedWrite = POLICY_WRITE.test(pathname) && searchParams.has('confirm') && !searchParams.has('dry_run');
    if (isConfirmedWrite && !refused.delete(pathname)) complain(`No refusal before the confirmed ${request.method()} ${pathname}`);
  });
}

export class Office {
  /** What the page complained of: none of it may be there in the end. */
  readonly complaints: string[] = [];

  private constructor(
    readonly node: Node,
    readonly page: Page,
    readonly api: APIRequestContext,
    private readonly context: BrowserContext,
  ) {}

  static async open(browser: Browser, node: Node, options: Parameters<Browser['newContext']>[0] = {}): Promise<Office> {
    await notAtMidnight();
    if (browser.browserType().name() === 'firefox') keepColours(browser);
    const context = await browser.newContext({ baseURL: node.http, ...options });
    // Whoever works on the page tries what was built just now, in nodes that have it from before.
    const built = process.env.FASTI_PAGE_DIST;
    if (built) await context.route(/\/assets\/(?!worker)\w+\.(js|css)/, (route) => serveFrom(built, route));
    await keepNotices(context);
    const page = await context.newPage();
    const api = await request.newContext({
      baseURL: node.http,
      extraHTTPHeaders: { authorization: `Bearer ${node.token}` },
    });
    const office = new Office(node, page, api, context);
    // A refusal that a test provokes is no complaint of the page's.
    const complain = (text: string) => {
      if (!/^(Failed to load resource|An unknown error occurred when fetching the script|Firefox can’t establish a connection)/.test(text)) office.complaints.push(text);
    };
    // Whoever is asked whether to leave the page does.
    page.on('dialog', (dialog) => void dialog.accept().catch(() => {}));
    requireRefusals(page, complain);
    page.on('pageerror', (error) => complain(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') complain(message.text());
    });
    return office;
  }

  /** Logs in by a link, as `fasti login` prints it. */
  async logIn() {
    const { path } = await this.post('/v1/session/link', {});
    await this.page.goto(path as string);
    await this.page.getByRole('navigation', { name: 'Views' }).waitFor();
    expect(new URL(this.page.url()).hash).not.toContain('login');
  }

  /** As somebody new, in the form that is shown. */
  async logInAs(name: string, role: string) {
    const { password } = await this.post('/v1/users', { name, role });
    await this.signIn(name, password as string);
    await this.page.getByRole('navigation', { name: 'Views' }).waitFor();
  }

  /** Submits the sign-in page's form. */
  async signIn(name: string, password: string) {
    const form = this.page.locator('main.alone');
    await form.getByLabel('Username', { exact: true }).fill(name);
    await form.getByLabel('Password', { exact: true }).fill(password);
    await form.getByRole('button', { name: 'Sign in', exact: true }).click();
  }

  /** Restores the default ten-second limit on notices, until the next reload. */
  async expireNotices() {
    await this.page.evaluate(() => localStorage.removeItem('fasti-sends'));
  }

  /** Opens another browser at this office, signed in as a new user. */
  async user(name: string, role = 'editor', options: Parameters<Browser['newContext']>[0] = {}): Promise<Office> {
    const session = await Office.open(this.context.browser()!, this.node, options);
    await session.page.goto('/');
    await session.logInAs(name, role);
    return session;
  }

  button(name: string) {
    return this.page.getByRole('button', { name, exact: true });
  }

  /** Returns once the previous view is gone. `goto` alone returns before the page handles `hashchange`. */
  async go(view: string) {
    const navigate = (hash: string) =>
      new Promise<void>((done) => {
        if (location.hash === hash) return done();
        addEventListener('hashchange', () => done(), { once: true });
        location.hash = hash;
      });
    await this.page.evaluate(navigate, `#/${view}`);
    await this.page.getByRole('heading', { level: 1 }).waitFor();
  }

  async calendar(view: 'Month' | 'Week' | 'Day' | 'List', day = dayFromToday(0)) {
    await this.go(`calendar/${view.toLowerCase()}/${day}`);
    await expect(this.shown).toHaveAttribute('aria-busy', 'false');
  }

  /** The days in sight, and not those that are drawn ahead. */
  get shown() {
    return this.page.locator('.period:not(.ahead)');
  }

  /** A saved event. Its draft looks the same, but cannot be opened. */
  event(title: string) {
    return this.shown.locator('[data-entry]:not(.draft)', { hasText: title });
  }

  /** What is open beside the calendar. */
  get panel() {
    return this.page.getByRole('complementary', { name: /event/i });
  }

  /** Opens an event's editor, unless it is open already. */
  async edit(entry?: Locator) {
    await entry?.click();
    const [button, title] = [this.panel.getByRole('button', { name: 'Edit', exact: true }), this.panel.getByLabel('Title', { exact: true })];
    await button.or(title).waitFor();
    if (await button.isVisible()) await button.click();
    await title.waitFor();
  }

  /** Adds an event in one line. */
  async add(line: string) {
    const input = this.page.getByLabel('Add an event');
    await input.fill(line);
    await input.press('Enter');
    await expect(input).toHaveValue('');
    await expect(this.page.getByText(/” was added/).filter({ hasText: line.split(' ')[0]! })).toBeVisible();
    await expect(this.shown.locator('.draft')).toHaveCount(0);
  }

  /** Changes a field of the open event, and saves it. */
  async enter(label: string, value: string) {
    await this.edit();
    await this.panel.getByLabel(label, { exact: true }).fill(value);
    await this.panel.getByLabel(label, { exact: true }).press('Enter');
  }

  async save() {
    await this.panel.getByRole('button', { name: 'Save', exact: true }).click();
  }

  /** Clicks a button of the open dialog. */
  async choose(name: string) {
    await this.page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
  }

  /** Confirms any warnings until the result appears. */
  async acceptWarnings(result: Locator) {
    const confirm = this.page.getByRole('dialog').locator('.primary');
    await expect(async () => {
      if (await confirm.isVisible()) await confirm.click();
      expect(await result.isVisible()).toBe(true);
    }).toPass({ timeout: 30_000 });
  }

  /** The conflict cards with this text. */
  conflict(hasText: string) {
    return this.page.locator('article.conflict', { hasText });
  }

  /** Chooses from the menu of a policy's page. */
  async more(name: string) {
    await this.button('More').click();
    await this.button(name).click();
  }

  /** Answers "From when?" in a policy's form. */
  async asCorrection() {
    await this.page.getByLabel('As a correction').check();
  }

  /** Opens a policy's request from its page. */
  async review(policy: string) {
    await this.go(`policies/${policy}`);
    await this.page.getByRole('link', { name: 'Review', exact: true }).click();
    await this.page.getByRole('region', { name: 'Decision' }).waitFor();
  }

  /** Approves the whole request on the review page. */
  async approveShown() {
    await this.page.getByRole('button', { name: /^Approve( all)?$/ }).click();
    await this.acceptWarnings(this.page.getByRole('heading', { name: 'Approved' }));
    await expect(this.page.getByRole('heading', { name: 'Approved' })).toBeFocused();
  }

  async undo(notice: string) {
    await this.notice(notice).getByRole('button', { name: 'Undo', exact: true }).click();
  }

  notice(text: string | RegExp) {
    return this.page.getByRole('log').getByText(text);
  }

  /** Waits for a notice and closes it, so that it is not mistaken for a later one with the same text. */
  async dismiss(notice: string) {
    await this.notice(notice).getByRole('button', { name: 'Dismiss', exact: true }).click();
  }

  async patch(uid: string, data: object) {
    const response = await this.api.patch(`/v1/events/${uid}`, { data });
    expect(response.ok(), await response.text()).toBe(true);
  }

  async get(path: string): Promise<any> {
    const response = await this.api.get(path);
    expect(response.ok(), `${path}: ${await response.text()}`).toBe(true);
    return response.json();
  }

  async post(path: string, data: unknown): Promise<any> {
    const response = await this.api.post(path, { data });
    expect(response.ok(), `${path}: ${await response.text()}`).toBe(true);
    return response.json();
  }

  /** As one of its approvers: nobody approves what they wrote themselves. */
  async approve(policy: string) {
    await this.api.delete('/v1/users/Ann');
    const { name, password } = await this.post('/v1/users', { name: 'Ann', role: 'approver' });
    const authorization = `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`;
    const { etag } = await this.get(`/v1/policies/${policy}`);
    const response = await this.api.post(`/v1/policies/${policy}/approve`, { headers: { authorization, 'if-match': `"${etag}"` } });
    expect(response.ok(), await response.text()).toBe(true);
  }

  /** Cuts its links with these offices, and heals all others. */
  async cut(...others: Office[]) {
    const response = await this.api.put('/v1/faults', { data: { cut: others.map((it) => it.node.office) } });
    expect(response.ok(), await response.text()).toBe(true);
  }

  async close() {
    await this.context.close();
    await this.api.dispose();
    expect(this.complaints).toEqual([]);
  }
}

const dayAt = (time: number): string => new Intl.DateTimeFormat('en-CA', { timeZone: 'America/Denver' }).format(time);

/** An ISO date. It counts calendar days, because days that change the clocks do not have 24 hours. */
export const dayFromToday = (days: number): string => new Date(Date.parse(dayAt(Date.now())) + days * 86_400_000).toISOString().slice(0, 10);

export const at = (day: number, hour: string) => `${dayFromToday(day)}T${hour}:00`;
export const event = (title: string, day: number, hour: string, more = {}) => ({
  '@type': 'Event', title, start: at(day, hour), timeZone: 'America/Denver', duration: 'PT1H', ...more,
});

/** From now on each answer takes 300 ms longer. */
export async function slow(office: Office) {
  await office.page.route('**/v1/**', async (route) => {
    await new Promise((done) => setTimeout(done, 300));
    // What the page has given up meanwhile can't go on.
    await route.continue().catch(() => {});
  });
}
