<!-- Invites an office: creates its ticket, and says what to do with it there. -->
<script lang="ts">
  import type { Invitation } from '../lib/answers';
  import { Problem, ask } from '../lib/api';
  import { warningsOf } from '../lib/surprises';
  import { atMoment } from '../lib/time';
  import ToCopy from '../lib/ToCopy.svelte';
  import Warnings from '../lib/Warnings.svelte';
  import { explainWith } from './advice';
  import OfficeRoles, { type OfficeRole } from './OfficeRoles.svelte';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  const id = $props.id();
  const empty = { name: '', role: 'office' as OfficeRole, approver: false };
  let form = $state({ ...empty });
  let made = $state<(Invitation & { name: string }) | null>(null);
  const submission = new Submission();

  /** `crypto.randomUUID` needs HTTPS. */
  const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');
  /** A request whose answer was lost is repeated with its key, so that it creates no second ticket. */
  let unanswered: { body: string; key: string } | undefined;

  /** Hides a ticket that can admit no office any more. */
  export function forget(name: string) {
    if (made?.name === name) made = null;
  }

  async function invite() {
    const approves = form.approver && form.role !== 'auditor';
    const request = { name: form.name.trim(), roles: approves ? [form.role, 'approver'] : [form.role] };
    const body = JSON.stringify(request);
    const key = unanswered?.body === body ? unanswered.key : newKey();
    unanswered = undefined;

    try {
      made = { name: request.name, ...(await ask<Invitation>('POST', '/v1/invite', request, { 'idempotency-key': key })).body };
    } catch (error) {
      if (error instanceof Problem && error.kind === 'unreachable') unanswered = { body, key };
      throw error;
    }
    form = { ...empty };
  }
</script>

<p>{t.network.ticket}</p>
<form class="inline" onsubmit={submission.of(invite, explainWith({ 'already-processed': t.invitations.lost(t.menu.offices) }))}>
  <label for="{id}-name">{t.network.itsName}</label>
  <input id="{id}-name" bind:value={form.name} required autocomplete="off" />
  <OfficeRoles bind:role={form.role} bind:approver={form.approver} />
  <button class="primary">{t.network.make}</button>
</form>
{#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
{#if made}
  <div role="status">
    <Warnings warnings={warningsOf(made)} />
    <p>{t.network.send(made.name, atMoment(made.expires))}</p>
    <ToCopy name={t.network.lines} text={`fasti join ${made.ticket}\nfasti run`} />
  </div>
{/if}
