// A change reads as its author meant it, in the review, on cards and in the form.

import { expect, test, type Locator } from '@playwright/test';
import { shapeOf } from '../src/policies/clipboard';
import { parse } from '../src/policies/markdown';
import { blocksOf } from '../src/wording/blocks';
import { changedPassages } from '../src/wording/passages';
import type { Piece } from '../src/wording/pieces';
import { textOf, withoutAddresses } from '../src/wording/words';
import { HANDBOOK } from './handbook';
import { look } from './look';
import { Office, dayFromToday, nodes } from './office';

const RENT = 'Rent a car only where it costs less than trains and taxis together. Choose a compact model, decline prepaid fuel, and photograph the car at pickup and return.';
const TRAIN = 'Take the train wherever the journey is under four hours. A rental needs written approval from your manager, and must be electric or hybrid where one is offered.';

/** Each changed paragraph's pieces, with [-removed-], {+added+} and ~restyled~ words. */
function marked(before: string, after: string): string[] {
  const SIGNS = { same: ['', ''], removed: ['[-', '-]'], added: ['{+', '+}'], restyled: ['~', '~'] };
  const write = ({ is, words }: Piece) => SIGNS[is].join(textOf(is === 'same' ? withoutAddresses(words) : words));
  const passages = changedPassages(blocksOf(parse(before)), blocksOf(parse(after)));
  return passages.map((passage) => ('table' in passage ? passage.table.rows.flat(2) : [...(passage.marker ?? []), ...passage.pieces]).map(write).join(' '));
}

test('small edits are marked by word, and rewritten sentences whole', () => {
  const cases: [before: string, after: string, expected: string[]][] = [
    ['Meals are paid up to $1,050.50 a day.', 'Meals are paid up to $1,060.50 a day.', ['Meals are paid up to $ [-1,050.50-] {+1,060.50+} a day.']],
    ['Ask first. Pay within ten days.', 'Ask first. Do not pay within ten days.', ['Ask first. [-Pay-] {+Do not pay+} within ten days.']],
    [RENT, TRAIN, [`[-${RENT}-] {+${TRAIN}+}`]],
    [`Ask first. ${RENT} File within 10 days.`, `Ask first. ${TRAIN} File within 14 days.`, [`Ask first. [-${RENT}-] {+${TRAIN}+} File within [-10-] {+14+} days.`]],
    ['Keep each receipt, and file the claim within ten days.', 'Keep each receipt. File the claim within ten days.', ['Keep each receipt [-, and file-] {+. File+} the claim within ten days.']],
    ['1. Keep each receipt.\n2. File within 10 days.', '1. Ask your manager.\n2. Keep each receipt.\n3. File within 14 days.', ['{+1. Ask your manager.+}', '[-1.-] {+2.+} Keep each receipt.', '[-2.-] {+3.+} File within [-10-] {+14+} days.']],
    ['- 1. Pay $5.', '- 1. Pay $6.', ['1. Pay $ [-5-] {+6+} .']],
    ['Wine is not paid.', 'Wine is **not** paid.', ['Wine is ~not~ paid.']],
    ['Use [the form](https://a.example/f).', 'Use [the form](https://b.example/f).', ['Use the form [-(https://a.example/f)-] {+(https://b.example/f)+} .']],
    ['Use [the form](https://a.example/f "Old").', 'Use [the form](https://a.example/f "New").', ['Use the form [-"Old")-] {+"New")+} .']],
    ['Pay rate*hours*2.', 'Pay rate*hours*3.', ['Pay rate*hours* [-2-] {+3+} .']],
    ['| **City** | Fee |\n|-|-|\n| Rome | £5 |', '| **City** | Fee |\n|-|-|\n| Rome | £6 |', ['Rome [-£5-] {+£6+}']],
    ['出張の前に上司の承認が必要です。', '出張の前に部長の承認が必要です。', ['出張の前に [-上司-] {+部長+} の承認が必要です。']],
    ['* Keep each receipt and\n  file it.', '- Keep each\n  receipt and file it.', []],
  ];
  for (const [before, after, expected] of cases) expect.soft(marked(before, after), after).toEqual(expected);
});

test('one pasted line is converted only if its plain text would lose something', () => {
  const googleDocs = (weight: number) => `<b style="font-weight:normal;" id="docs-internal-guid-1"><span style="font-weight:${weight};white-space:pre;white-space:pre-wrap;">a_b</span></b>`;
  const cases: [html: string, plain: string, expected: string][] = [
    [googleDocs(700), 'a_b', 'inline'],
    [googleDocs(400), 'a_b', 'plain'],
    ["<p class=MsoNormal><b style='mso-bidi-font-weight:normal'>Never</b></p>", 'Never', 'inline'],
    ['<div style="white-space: pre;"><div><span style="font-weight: bold;"># Scope</span></div></div>', '# Scope', 'plain'],
    ['<a href="https://example.org/">Example Domain</a>', 'https://example.org/', 'plain'],
  ];
  for (const [html, plain, expected] of cases) expect.soft(shapeOf(html, plain), html).toBe(expected);
});

test('in generated revisions, the marks account for every word that came or went', () => {
  let seed = 1;
  const random = (limit: number) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  const INSERTS = ['not', '£75', 'Ask first.', 'now.\n\nAlso', `${TRAIN}`, '\n- one more item\n', 'unless the director agrees,'];
  const lettersOf = (text: string) => text.match(/[\p{L}\p{N}]/gu) ?? [];

  for (let round = 0; round < 200; round++) {
    const words = HANDBOOK.split(' ');
    for (let edit = random(12); edit >= 0; edit--) words.splice(random(words.length), random(3) * random(15), ...(random(3) ? [INSERTS[random(INSERTS.length)]!] : []));
    const revised = words.join(' ');

    const passages = changedPassages(blocksOf(parse(HANDBOOK)), blocksOf(parse(revised)));
    const pieces = passages.flatMap((passage) => ('table' in passage ? [passage.table.head, ...passage.table.rows].flat(2) : [...(passage.marker ?? []), ...passage.pieces]));
    const withMarks = (text: string, kind: string) => [text, ...pieces.filter(({ is }) => is === kind).map((piece) => textOf(piece.words))].flatMap(lettersOf).sort().join('');
    expect(withMarks(HANDBOOK, 'added') === withMarks(revised, 'removed'), `round ${round}`).toBe(true);
  }
});

test.describe('in the browser', () => {
  let core: Office, denver: Office, eve: Office, carl: Office, ben: Office;

  test.beforeAll(async ({ browser }) => {
    core = await Office.open(browser, nodes()[0]!);
    denver = await Office.open(browser, nodes()[1]!);
    // Playwright runs this again after a failure.
    for (const name of ['Eve', 'Ben']) await core.api.delete(`/v1/users/${name}`);
    await denver.api.delete('/v1/users/Carl');

    eve = await core.user('Eve');
    ben = await core.user('Ben', 'approver');
    carl = await denver.user('Carl');
  });
  test.afterAll(() => Promise.all([eve, ben, carl, core, denver].map((office) => office.close())));

  const publish = (id: string, fields: object) => core.post('/v1/publish', { type: 'policy_start', payload: { policy_id: id, title: id, start_date: '2020-01-01', ...fields } });

  async function adopt(id: string, fields: object) {
    await publish(id, fields);
    await core.approve(id);
  }

  async function update({ page, node }: Office, id: string, fields: object, reason?: string) {
    const data = { type: 'policy_update', payload: { policy_id: id, ...fields }, reason };
    await expect(await page.request.post('/v1/publish', { data, headers: { origin: node.http } })).toBeOK();
  }

  async function apart(edit: () => Promise<unknown>) {
    const frontier = async (office: Office) => (await office.get('/v1/status')).frontier as string;
    const synced = () => expect.poll(async () => (await frontier(core)) === (await frontier(denver)), { timeout: 40_000 }).toBe(true);
    await synced();
    await core.cut(denver);
    await edit();
    await core.cut();
    await synced();
  }

  /** The characters of a kind in an element, from left to right. They must fit on one line. */
  const drawn = (element: Locator, kind: RegExp) =>
    element.evaluate((root, source) => {
      const found: { character: string; left: number }[] = [];
      const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
      while (walker.nextNode()) {
        for (const { 0: character, index } of walker.currentNode.textContent!.matchAll(new RegExp(source, 'g'))) {
          const range = new Range();
          range.setStart(walker.currentNode, index);
          range.setEnd(walker.currentNode, index + 1);
          found.push({ character, left: range.getBoundingClientRect().left });
        }
      }
      return found.sort((a, b) => a.left - b.left).map(({ character }) => character).join('');
    }, kind.source);

  test('a rewritten clause shows whole and formatted on Today, in the review and in the history', async () => {
    const text = (clause: string, days: number) => `# Travel\n\n- 2.1 Book **early**. ${clause}\n- 2.2 File the [claim](https://example.org/claim) within **${days} days**.\n- 2.5 days of rest follow a long flight.`;
    await adopt('Cars', { description: text(RENT, 10) });
    await update(eve, 'Cars', { description: `${text(TRAIN, 14)}\n\n## Taxis\n\nShare a taxi where you can.` }, 'Lower emissions.');

    for (const view of ['today', 'policies/Cars/review', 'policies/Cars/history/1/working']) {
      await ben.go(view);
      const change = ben.page.locator('.of-text').first();
      await expect(change.locator('del, ins')).toContainText([RENT, TRAIN, '10', '14', 'Taxis']);
      await expect(change.locator('del')).toHaveCount(2);
      await expect(change.getByRole('link')).toHaveText('claim');
      await expect(change).not.toContainText(/[*#•]|https/);
      await expect(change.locator('strong', { hasText: 'early' })).toBeVisible();
      await look(ben.page, `wording-${view}`, view.endsWith('review'));
    }

    await ben.go('policies/Cars');
    const markers = () => ben.page.locator('.prose li').evaluateAll((items) => items.map((item) => getComputedStyle(item).listStyleType));
    await expect.poll(markers).toEqual(['none', 'none', 'disc']);
    await look(ben.page, 'wording-clauses');
    await core.approve('Cars');
  });

  test('direction controls reorder no field, and Hebrew reads from right to left', async () => {
    await adopt('Limits', { description: 'Spend up to that a year.\n\nאבג דהו.', cap: 'none' });
    for (const digits of ['\u202e9001\u202c', '\u200f9\u200f0\u200f0\u200f1', '\u20679\u2069\u200f\u2067001\u2069', '\u202b90 01\u202c', '\u061c90 \u061c01']) {
      await update(eve, 'Limits', { title: `Limits ${digits}`, description: `Spend up to ${digits} a year.\n\nאבג דהז.`, cap: digits }, `Make it ${digits}`);
      await ben.go('today');
      await ben.go('policies/Limits/review');
      const fields = ben.page.locator('h1, .why, .passage').filter({ hasText: '9' });
      await expect(fields.nth(4)).toBeVisible();
      for (const field of await fields.all()) expect(await drawn(field, /\d/), JSON.stringify(digits)).toBe('9001');
    }
    expect(await drawn(ben.page.locator('.passage', { hasText: 'אבג' }), /[א-ת.]/)).toBe('.זהדוהדגבא');
    await look(ben.page, 'wording-directions');
    expect((await core.get('/v1/policies/Limits')).content.title, 'the data is untouched').toBe('Limits \u061c90 \u061c01');
    await core.approve('Limits');
  });

  test('a conflict’s card has the original value and each reason before a side can be approved', async () => {
    const text = (clause: string, amount = '£1,000') => HANDBOOK.replace('# Private cars\n', `# Private cars\n\nAsk **first**. ${clause} Keep the receipt.\n`).replace('£1,000', amount);
    const BUS = 'Go by **bus** if there is one.';
    await adopt('Fleet', { description: text(RENT), budget: 100 });
    await publish('Open', { budget: 100 });
    await apart(async () => {
      await update(carl, 'Fleet', { description: text(TRAIN, '£900'), start_date: '2020-02-01' }, 'Lower emissions.');
      await update(eve, 'Fleet', { description: text(BUS), start_date: '2020-03-01' }, 'Cheaper.');
      await update(carl, 'Open', { budget: 200 }, 'Prices rose.');
      await update(eve, 'Open', { budget: 300 }, 'More staff.');
    });

    let answer = () => {};
    const answered = new Promise<void>((done) => (answer = done));
    await ben.page.route('**/compare?*', (route) => answered.then(() => route.continue()).catch(() => {}));
    await ben.go('today');
    const card = ben.conflict('“Fleet” has conflicting texts');
    const carls = card.getByRole('group', { name: 'Carl' });
    await card.scrollIntoViewIfNeeded();
    await expect(carls.getByRole('button', { name: 'Approve this version' })).toBeDisabled();
    answer();

    await expect(card.locator('.earlier')).toHaveText([RENT]);
    await expect(carls.locator('mark')).toHaveText([TRAIN]);
    await expect(carls.locator('blockquote')).toHaveText('Reason Lower emissions.');
    await expect(card.getByRole('group', { name: 'Eve' }).locator('blockquote')).toHaveText('Reason Cheaper.');
    await expect(card).not.toContainText('*');
    await ben.conflict('“Fleet” has conflicting dates').scrollIntoViewIfNeeded();
    await expect(ben.conflict('“Fleet” has conflicting dates').locator('.earlier')).toContainText('Jan 1, 2020');
    await look(ben.page, 'wording-conflicts', true);

    await carls.getByRole('button', { name: 'Approve this version' }).click();
    await expect(ben.page.getByRole('dialog').locator('del, ins')).toHaveText([RENT, TRAIN, '1,000', '900']);
    await look(ben.page, 'wording-confirmation');
    await ben.choose('Cancel');

    // This policy needs no approval, so both edits took effect.
    await eve.go('policies/Open');
    await expect(eve.conflict('“Open”').locator('.original')).toHaveText(/Before both changes\s+100/);
    await expect(eve.conflict('“Open”').locator('blockquote')).toHaveText([/More staff/, /Prices rose/]);
  });

  test('each period has its own heading, and the form asks for one first and keeps Save in sight', async () => {
    const { page } = eve;
    const amended = (amount: string) => ({ description: HANDBOOK.replace('1,000', amount) });
    await adopt('Guests', { description: HANDBOOK, 'fasti:amendments': { '2021-03-01': amended('1,200'), '2080-03-01': amended('1,500') } });
    await eve.go('policies/Guests');
    await expect(page.locator('.days')).toContainText(/Effective Jan 1, 2020\s+As amended from Mar 1, 2021\s+Next amendment: Mar 1, 2080/);
    await look(page, 'wording-heading');

    await eve.button('Change').click();
    await expect(page.getByLabel('From a date')).toBeFocused();
    for (const width of [375, 1280]) {
      await page.setViewportSize({ width, height: 700 });
      await expect(page.getByText('From when?', { exact: true })).toBeInViewport();
      await expect(eve.button('Save and request approval')).toBeInViewport({ ratio: 1 });
    }
    await look(page, 'wording-form', true);

    const text = page.getByLabel('Text', { exact: true });
    await page.getByLabel('Changes apply from').fill('2081-01-01');
    await expect(text).toHaveValue(/£1,500/);
    await page.getByLabel('Changes apply from').fill(dayFromToday(30));
    await expect(text).toHaveValue(/£1,200/);
    await text.fill('Typed');
    await page.getByLabel('Changes apply from').fill('2081-01-01');
    await expect(text).toHaveValue('Typed');
    await eve.button('Cancel').click();
  });

  test('a paste says which pictures it left out', async () => {
    const { page } = eve;
    await adopt('Exits', {});
    await eve.go('policies/Exits');
    await eve.button('Change').click();
    const text = page.getByLabel('Text', { exact: true });
    const paste = async (html: string, plain: string) => {
      await text.fill('');
      await text.evaluate((area, data) => {
        const clipboardData = new DataTransfer();
        for (const [type, content] of Object.entries(data)) clipboardData.setData(type, content);
        // Word and screenshot tools both put a picture on the clipboard.
        clipboardData.items.add(new File([''], 'image.png', { type: 'image/png' }));
        area.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
      }, { 'text/html': html, 'text/plain': plain });
    };

    await paste('<p>Leave by these doors:</p><p><img alt="Floor plan"></p><p>Meet here: <img> <img alt="🙂"></p>', 'Leave by these doors:\n\nMeet here:');
    await expect(text).toHaveValue('Leave by these doors:\n\n[picture: Floor plan]\n\nMeet here: [picture] 🙂\n\n');
    await expect(page.getByRole('alert')).toContainText('2 pictures were left out');
    await look(page, 'wording-paste', true);
    await paste('', '');
    await expect(page.getByRole('alert')).toContainText('1 picture was left out');
    await paste('<p>One</p><p>Two</p>', 'One\nTwo');
    await expect(text).toHaveValue('One\n\nTwo\n\n');
    await expect(page.getByRole('alert')).toBeHidden();
  });
});
