// Runs an example app in Chromium.

import { ok } from 'node:assert';
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { repository } from './harness.mjs';

const { chromium } = createRequire(`${repository}/crates/web/`)('playwright-core');
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium-headless-shell',
  // The same as in crates/web/playwright.config.ts.
  args: ['--no-sandbox', '--disable-dev-shm-usage', '--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
});

/** Runs the documented command in a directory, and returns the address that it prints. */
export async function serveApp(directory, urls) {
  const options = { cwd: directory, env: { ...process.env, PORT: '0' }, stdio: ['ignore', 'pipe', 2] };
  // npm starts the server through a shell, so the whole process group has to end.
  const server = spawn('npm', ['start', '--', ...urls], { ...options, detached: true });
  process.on('exit', () => server.exitCode === null && process.kill(-server.pid));

  let address;
  for await (const line of createInterface({ input: server.stdout })) {
    address = line.match(/^Open (\S+)$/)?.[1];
    if (address) break;
  }
  ok(address, 'npm start printed no address');
  return address;
}

/** A new browser profile, in which an uncaught error fails the test. */
export async function newProfile() {
  const profile = await browser.newContext();
  profile.setDefaultTimeout(60_000);
  profile.on('weberror', (error) => {
    throw error.error();
  });
  return profile;
}
