// What `fasti demo --keep` shows. These are the pictures of the documentation: tests/page/pictures makes them anew.

import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { test } from '@playwright/test';
import { Office, dayFromToday } from './office';

const env = { ...process.env, TZ: 'America/Denver' };
let kept: string;
const nodeIn = (name: string) => ({ dir: `${kept}/${name}`, ...JSON.parse(readFileSync(`${kept}/${name}/node.json`, 'utf8')) });

test.beforeAll(() => {
  ({ kept } = JSON.parse(execFileSync(process.env.FASTI_PROGRAM!, ['demo', '--keep', '--json'], { env, encoding: 'utf8' })));
});

test.afterAll(() => {
  for (const name of readdirSync(kept)) if (!name.endsWith('.log')) process.kill(nodeIn(name).pid, 'SIGKILL');
  rmSync(kept, { recursive: true });
});

test('the demo’s week', async ({ browser }) => {
  const folder = process.env.FASTI_README_PICTURES ?? process.env.FASTI_PAGE_PICTURES;
  const core = await Office.open(browser, nodeIn('core-platform'), { viewport: { width: 1280, height: 730 } });
  await core.logIn();
  for (const name of ['Budget round', 'Equipment Grants']) await core.page.getByRole('article', { name }).waitFor();
  await core.page.getByText('Hearing on park hours').waitFor();
  await core.page.screenshot({ path: `${folder}/today.png`, clip: { x: 0, y: 0, width: 1280, height: 500 } });
  await core.calendar('Week', dayFromToday(1));
  await core.event('is taken').waitFor();
  await core.page.getByRole('checkbox', { name: 'Denver' }).waitFor();
  await core.page.screenshot({ path: `${folder}/week.png` });

  const fasti = (...args: string[]) => {
    const said = execFileSync(process.env.FASTI_PROGRAM!, ['--dir', core.node.dir, ...args], { env: { ...env, CLICOLOR_FORCE: '1' }, encoding: 'utf8' });
    return `<b>$ fasti ${args.join(' ')}</b>\n${html(said)}`;
  };
  const calls = [
    fasti('agenda', '--from', dayFromToday(0), '--to', dayFromToday(1)),
    fasti('policy', 'show', 'PARK'),
    fasti('member', 'list'),
  ];
  const terminal = await browser.newPage({ viewport: { width: 1100, height: 640 } });
  await terminal.setContent(`<style>${TERMINAL}</style><pre>${calls.join('\n')}</pre>`);
  await terminal.locator('pre').screenshot({ path: `${folder}/terminal.png` });
  await terminal.close();
  await core.close();
});

const TERMINAL = `pre { display: inline-block; margin: 0; padding: 1.2em 1.4em; background: #1c1b20; color: #e6e1e5; font: 14px/1.45 monospace }
  .c1 { font-weight: bold } .c2 { opacity: 0.7 } .c31 { color: #ff8a80 } .c32 { color: #8bd5a0 } .c33 { color: #f2c46d } .c36 { color: #7fd0e0 }`;

/** What a terminal would show: colours and weights as classes. */
function html(said: string): string {
  const safe = said.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  let isOpen = false;
  return safe.replace(/\x1b\[([\d;]*)m/g, (_, codes: string) => {
    const end = isOpen ? '</span>' : '';
    const classes = codes.split(';').filter((code) => code !== '' && code !== '0');
    isOpen = classes.length > 0;
    return isOpen ? `${end}<span class="${classes.map((code) => `c${code}`).join(' ')}">` : end;
  });
}
