// Signing on, with identity providers that others wrote: a person goes there from the page, says who they are, and is back.

import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, type Page } from '@playwright/test';
import Provider from 'oidc-provider';
import { keepNotices, signOut } from './office';

const FASTI = process.env.FASTI_PROGRAM!;
const SECRET = 'known-to-the-two-and-to-nobody-else';
const running: ChildProcess[] = [];
const groups: ChildProcess[] = [];
const serving: Server[] = [];

test.beforeEach(({ context }) => keepNotices(context));
test.afterEach(() => {
  for (const process of running.splice(0)) process.kill('SIGKILL');
  for (const leader of groups.splice(0)) process.kill(-leader.pid!, 'SIGKILL');
  for (const server of serving.splice(0)) server.close();
});

/** Reserves a port below the system-assigned range with a UDP socket, as tests/src/ports.rs does. */
async function freePort(): Promise<number> {
  for (let port = 31_000; port < 32_000; port++) {
    const reservation = createSocket('udp4').unref();
    try {
      await once(reservation.bind(port, '127.0.0.1'), 'listening');
      const probe = createServer().listen(port, '127.0.0.1');
      await once(probe, 'listening');
      await once(probe.close(), 'close');
      return port;
    } catch {
      reservation.close();
    }
  }
  throw new Error('no port is free');
}

async function answers(url: string) {
  await expect(async () => expect((await fetch(url)).status).toBe(200)).toPass({ timeout: 40_000 });
}

/** A new office whose people are known to this provider. */
async function office(port: number, issuer: string, ...more: string[]): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'fasti-sign-on-'));
  execFileSync(FASTI, ['init', '--office', 'Denver', '--dir', dir]);
  const secret = join(dir, 'client-secret');
  writeFileSync(secret, `${SECRET}\n`);
  const options = ['--http', `127.0.0.1:${port}`, '--listen', '/ip4/127.0.0.1/tcp/0', '--no-mdns'];
  const signOn = ['--sign-on', issuer, '--sign-on-client', 'fasti', '--sign-on-secret', secret, ...more];
  running.push(spawn(FASTI, ['run', '--dir', dir, ...options, ...signOn], { stdio: 'inherit' }));
  await answers(`http://127.0.0.1:${port}/readyz`);
  return `http://127.0.0.1:${port}`;
}

/** What somebody finds who has just come back: the page where they left it, their name, and a password for their phone. */
async function isIn(page: Page, name: string) {
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Policies');
  const menu = page.getByRole('banner').getByRole('button', { name });
  await menu.click();
  await page.getByRole('link', { name: 'Phone and apps' }).click();
  await page.getByLabel('Device name').fill('My phone');
  await page.getByRole('button', { name: 'Create password' }).click();
  const made = page.getByRole('status').locator('code');
  const [known, password] = [await made.first().innerText(), await made.last().innerText()];
  const origin = new URL(page.url()).origin;
  const headers = { authorization: `Basic ${Buffer.from(`${known}:${password}`).toString('base64')}`, depth: '0' };
  const asPhone = () => fetch(`${origin}/dav/`, { method: 'PROPFIND', headers });
  expect((await asPhone()).status).toBe(207);
  await page.getByLabel('Sync only my events').check();
  const settings = async () => (await (await fetch(`${origin}/v1/me`, { headers })).json()) as unknown;
  await expect.poll(settings).toMatchObject({ sync_only_mine: true });
  await page.getByRole('button', { name: 'Revoke' }).click();
  await page.getByRole('button', { name: 'Remove', exact: true }).click();
  await expect(page.getByRole('row', { name: 'My phone' })).toBeHidden();
  expect((await asPhone()).status).toBe(401);
}

test('with oidc-provider, whose groups say who may approve', async ({ page }) => {
  const [port, there] = [await freePort(), await freePort()];
  const issuer = `http://127.0.0.1:${there}`;
  const groups: Record<string, string[]> = { kim: ['finance'], eve: ['visitors'] };
  const provider = new Provider(issuer, {
    clients: [{ client_id: 'fasti', client_secret: SECRET, redirect_uris: [`http://127.0.0.1:${port}/sign-on/done`] }],
    claims: { openid: ['sub'], profile: ['preferred_username'], groups: ['groups'] },
    scopes: ['openid', 'profile', 'groups'],
    pkce: { required: () => true },
    cookies: { keys: ['of this test'] },
    findAccount: (_: unknown, id: string) => ({
      accountId: id,
      claims: () => ({ sub: id, preferred_username: id, groups: groups[id] ?? [] }),
    }),
  });
  serving.push(createServer(provider.callback()).listen(there, '127.0.0.1'));
  const url = await office(port, issuer, '--sign-on-role', 'finance=approver');

  const signOn = async (name: string) => {
    await page.goto(`${url}/#/policies`);
    await page.getByRole('link', { name: 'Sign in with SSO' }).click();
    await page.getByPlaceholder('Enter any login').fill(name);
    await page.getByPlaceholder('and password').fill('anything');
    await page.getByRole('button', { name: 'Sign-in' }).click();
    await page.getByRole('button', { name: 'Continue' }).click();
  };
  await signOn('kim');
  await isIn(page, 'kim');
  const session = await page.evaluate(async () => (await fetch('/v1/session')).json());
  expect(session).toMatchObject({ role: 'approver', name: 'kim', by: 'sign-on' });

  await signOut(page, 'kim');
  await expect(page.getByRole('link', { name: 'Sign in with SSO' })).toBeVisible();
  // At the provider as well.
  await page.context().clearCookies();
  await signOn('eve');
  await expect(page.getByRole('alert')).toContainText('You are not in a group that has access to this node');
  await page.getByRole('link', { name: 'Back' }).click();
  await expect(page.getByRole('link', { name: 'Sign in with SSO' })).toBeVisible();
});

test('with Canaille', async ({ page }) => {
  // Setting it up starts it six times: that may take a minute on a busy machine.
  test.setTimeout(240_000);
  const [port, there] = [await freePort(), await freePort()];
  const dir = mkdtempSync(join(tmpdir(), 'fasti-canaille-'));
  const program = process.env.FASTI_CANAILLE!;
  const env = { ...process.env, CANAILLE_CONFIG: join(dir, 'canaille.toml') };
  const canaille = (...args: string[]) => execFileSync(program, args, { env, cwd: dir, encoding: 'utf8', stdio: 'pipe' });
  const jwk = JSON.parse(canaille('jwk', 'create', 'rsa')) as Record<string, string>;
  const key = Object.entries(jwk).map(([member, value]) => `${member} = ${JSON.stringify(value)}`);
  const config = `
SECRET_KEY = "of this test"
SERVER_NAME = "127.0.0.1:${there}"
PREFERRED_URL_SCHEME = "http"
[CANAILLE]
DATABASE = "sql"
[CANAILLE_SQL]
DATABASE_URI = "sqlite:///${dir}/canaille.sqlite"
[CANAILLE_OIDC]
ACTIVE_JWKS = [{ ${key.join(', ')} }]
`;
  writeFileSync(env.CANAILLE_CONFIG, config);
  canaille('install');
  canaille('create', 'user', '--user-name', 'lee', '--password', 'correct horse', '--family-name', 'Lee', '--emails', 'lee@example.org');
  const flow = ['--grant-types', 'authorization_code', '--response-types', 'code', '--token-endpoint-auth-method', 'client_secret_basic'];
  const scopes = ['openid', 'profile', 'email', 'groups'].flatMap((scope) => ['--scope', scope]);
  const client = ['--client-id', 'fasti', '--client-secret', SECRET, '--client-name', 'Fasti', '--client-uri', `http://127.0.0.1:${port}`];
  canaille('create', 'client', ...client, '--redirect-uris', `http://127.0.0.1:${port}/sign-on/done`, ...flow, ...scopes);
  canaille('set', 'client', 'fasti', '--audience', 'fasti');
  // Its own process group, so that its workers can be stopped with it.
  groups.push(spawn(program, ['run', '--bind', `127.0.0.1:${there}`], { env, cwd: dir, stdio: 'inherit', detached: true }));
  await answers(`http://127.0.0.1:${there}/.well-known/openid-configuration`);
  const url = await office(port, `http://127.0.0.1:${there}`);

  await page.goto(`${url}/#/policies`);
  await page.getByRole('link', { name: 'Sign in with SSO' }).click();
  await page.locator('input[name=login]').fill('lee');
  await page.locator('[type=submit]').first().click();
  await page.locator('input[name=password]').fill('correct horse');
  await page.locator('[type=submit]').first().click();
  await isIn(page, 'lee');
});
