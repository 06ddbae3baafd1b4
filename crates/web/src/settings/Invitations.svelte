<!-- The invite codes that can still admit an office. -->
<script lang="ts">
  import type { TicketList, TicketSummary } from '../lib/answers';
  import { ask, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { undoably } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { atMoment } from '../lib/time';
  import { signer } from '../views/said';
  import { t } from './texts';

  let { revoked }: { revoked: (name: string) => void } = $props();
  const id = $props.id();
  const tickets = reading(() => '/v1/tickets', (list: TicketList) => list.tickets.toSorted((a, b) => a.expires - b.expires));

  async function revoke({ id, name }: TicketSummary) {
    if (!(await confirm({ title: t.invitations.revoking(name), text: t.invitations.stops, action: t.apps.takeBack, isDanger: true }))) return;
    // The focused button is about to disappear.
    document.querySelector('main')?.focus({ preventScroll: true });
    if (await undoably(() => ask('DELETE', `/v1/tickets/${segment(id)}`), t.invitations.revoked(name))) revoked(name);
  }
</script>

{#if tickets.problem}<p class="problem" role="alert">{tickets.problem}</p>{/if}
{#if tickets.value?.length}
  <h2 {id}>{t.invitations.title}</h2>
  <ul class="users" aria-labelledby={id}>
    {#each tickets.value as ticket (ticket.id)}
      {const roles = $derived(ticket.roles.map((role) => t.network.roles[role]).join(', '))}
      <li>
        <strong>{ticket.name} <span class="quiet">{roles} · {t.invitations.by(signer(ticket.by))} · {t.tokens.expires(atMoment(ticket.expires))}</span></strong>
        <button type="button" class="small danger" aria-label="{t.apps.takeBack}: {ticket.name}" onclick={() => revoke(ticket)}>{t.apps.takeBack}</button>
      </li>
    {/each}
  </ul>
{/if}
