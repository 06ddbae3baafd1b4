<!-- The office's mail servers, which are subscriptions with an SMTP URL. -->
<script lang="ts">
  import type { UserList } from '../lib/answers';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from './texts';
  import type { Subscription } from '../lib/types';
  import MailServer from './MailServer.svelte';

  const servers = reading(() => '/v1/subscriptions', (list: { subscriptions: Subscription[] }) => list.subscriptions.filter(({ url }) => /^smtps?:/.test(url)), () => false);
  const unreachable = reading(() => '/v1/users', (list: UserList) => list.users.filter((user) => user.role !== 'reader' && !user.disabled && user.addresses.length === 0).length, () => false);
</script>

<h1>{t.menu.mail}</h1>
<p>{t.mail.about}</p>
{#if unreachable.value}<p class="note">{t.mail.unreachable(String(unreachable.value))} <a href={href('users')}>{t.mail.addAddresses}</a></p>{/if}
{#if servers.problem}<p class="problem" role="alert">{servers.problem}</p>{/if}
{#if servers.value}
  <!-- The first form stays in place when its server is created, so that it keeps the focus and the test result. -->
  <MailServer server={servers.value[0]} saved={() => servers.fresh()} />
  {#each servers.value.slice(1) as server (server.id)}<MailServer {server} saved={() => servers.fresh()} />{/each}
{/if}
