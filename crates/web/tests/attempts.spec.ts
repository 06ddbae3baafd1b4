// The attempt log of an integration.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@playwright/test';
import { look } from './look';
import { Office, nodes } from './office';

test('an operator finds a failure and an error behind a 200', async ({ browser }) => {
  const responses: [number, string][] = [[503, ''], [200, ''], [200, '{"status": "error"}']];
  // The node closes idle connections first, so that no attempt fails on one that is closing.
  const receiver = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    const [status, body] = responses.shift() ?? [200, ''];
    request.resume().on('end', () => response.writeHead(status).end(body));
  });
  await new Promise<void>((done) => receiver.listen(0, '127.0.0.1', done));
  const office = await Office.open(browser, nodes()[0]!);
  try {
    const { page } = office;
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
    const publish = (title: string) => office.post('/v1/publish', { type: 'policy_start', payload: { policy_id: title, start_date: '2090-04-01' } });
    await office.logIn();
    await office.post('/v1/subscriptions', { name: 'CRM', callback_url: url, kind: 'webhook', format: 'plain', options: { accept_errors: true } });
    await office.go('systems');
    await page.getByText('Recent attempts').click();
    await expect(page.getByText('None since the node started.')).toBeVisible();

    const rows = page.getByRole('article', { name: 'CRM' }).locator('tbody tr');
    await publish('Youth Sports');
    await expect(rows).toHaveText([/Youth Sports.*Confirmed\s+200/s, /Failed\s+503\s+Service Unavailable\s+Confirmed since/]);
    await publish('Equipment Grants');
    await expect(rows.first()).toHaveText(/Equipment Grants.*Error reported\s+200.*not retried.*\d ms/s);
    await look(page, 'attempts', true);

    for (let number = 0; number < 10; number++) await publish(`Policy ${number}`);
    await page.getByRole('button', { name: 'Show older attempts' }).click();
    await expect(rows).toHaveCount(13);
    await page.getByLabel('Only errors').check();
    await expect(rows).toHaveCount(2);
  } finally {
    receiver.close();
    await office.close();
  }
});
