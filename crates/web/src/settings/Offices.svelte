<!-- The offices: who is there, and who has everything. -->
<script lang="ts">
  import type { RemovalPreview } from '../lib/answers';
  import { get, segment } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { scrolls } from '../lib/scrolls';
  import State from '../lib/State.svelte';
  import { t } from './texts';
  import { ago, atMoment } from '../lib/time';
  import type { Member, Status } from '../lib/types';
  import EditOffice from './EditOffice.svelte';
  import Invitations from './Invitations.svelte';
  import Invite from './Invite.svelte';
  import { confirmRemoval } from './removal';

  /** Links come and go without any change. */
  const EVERY_MS = 2000;
  const status = reading(() => '/v1/status', (it: Status) => it, () => true, EVERY_MS);
  let isInviting = $state(false);
  let invite = $state<ReturnType<typeof Invite>>();
  let editing = $state.raw<Member | null>(null);

  /** The number of policies or rooms that a confirmation names. */
  const NAMED_MAX = 10;

  /** Such as `2 (Travel, Meals)`. `omitted` counts the items that `names` lacks. */
  function counted(names: string[], omitted = 0): string {
    const count = names.length + omitted;
    const shown = count > NAMED_MAX ? [...names.slice(0, NAMED_MAX), '…'] : names;
    return count === 0 ? '0' : `${count.toLocaleString()} (${shown.join(', ')})`;
  }

  async function remove({ name, office }: Member) {
    const path = `/v1/members/${segment(office)}`;
    const { connected, policies, more_policies, sign_offs, resources } = await get<RemovalPreview>(`${path}/removal`);
    const titles = policies.map(({ title }) => title);
    const affected = t.network.affected(counted(titles, more_policies), sign_offs, counted(resources));
    await confirmRemoval(name, path, { text: `${t.network.sure(name)} ${affected} ${connected ? '' : t.network.losesChanges}` });
  }

  function stateOf(member: Member) {
    if (member.self) return 'self';
    if (member.stalled) return 'stalled';
    return member.connected ? 'linked' : 'away';
  }

  const mayEdit = $derived(directory.isAdmin);
  const mayRemove = (member: Member) => !member.self && (member.may?.includes('remove') ?? false);
</script>

<header class="bar">
  <h1>{t.menu.offices}</h1>
  {#if mayEdit}<button type="button" class={['end', { primary: !isInviting }]} aria-expanded={isInviting} onclick={() => (isInviting = !isInviting)}>{t.network.invite}</button>{/if}
</header>
<!-- No dialog: a click beside it would take the ticket. -->
{#if isInviting}<section class="card" aria-label={t.network.invite}><Invite bind:this={invite} /></section>{/if}
{#if status.problem}<p class="problem" role="alert">{status.problem}</p>{/if}
{#if status.value?.not_admitted}
  <p class="note">{t.network.toReturn}</p>
{:else if status.value}
  {const now = $derived(status.value)}
  <dl class="facts">
    <div><dt>{t.network.offices}</dt><dd>{now.members.length.toLocaleString()}</dd></div>
    <div><dt>{t.network.connected}</dt><dd>{now.members.filter((it) => it.connected || it.self).length.toLocaleString()}</dd></div>
    <div><dt>{t.network.haveAll}</dt><dd>{now.members.filter((member) => member.up_to_date).length.toLocaleString()}</dd></div>
    <div><dt>{t.network.events}</dt><dd>{now.events.toLocaleString()}</dd></div>
  </dl>
  {#if now.elsewhere > 0}<p class="problem" role="alert">{t.network.elsewhere(now.elsewhere)}</p>{/if}
  {#if now.deferred > 0}<p class="problem" role="alert">{t.network.deferred(now.deferred)}</p>{/if}
  {#if now.forks > 0}<p class="problem" role="alert">{t.network.forks(now.forks)}</p>{/if}
  <div class="scroll" {@attach scrolls}>
    <table>
      <thead>
        <tr><th scope="col">{t.network.office}</th><th scope="col">{t.systems.state}</th>{#if mayEdit || now.members.some(mayRemove)}<th scope="col"><span class="hidden">{t.apps.actions}</span></th>{/if}</tr>
      </thead>
      <tbody>
        {#each [...now.members].sort((a, b) => Number(b.self) - Number(a.self) || a.name.localeCompare(b.name)) as member (member.office)}
          <tr>
            <th scope="row">
              {member.name}
              {#if member.shared_ticket}<span class="badge bad">{t.network.sharedTicket}</span>{/if}
              <span class="quiet">{member.roles.map((it) => t.network.roles[it]).join(', ')}{#if member.version}, v{member.version}{/if}</span>
            </th>
            <td>
              <State state={stateOf(member)} />
              {#if !member.self && !member.connected && member.last_seen !== null}
                <time class="quiet" datetime={new Date(member.last_seen).toISOString()} title={atMoment(member.last_seen)}>{ago(member.last_seen)}</time>
              {/if}
              {#if member.behind > 0}{t.network.behind(member.behind)}{:else if member.ahead}<State state="ahead" />{:else if member.up_to_date && !member.self}<State state="holds" />{:else if !member.connected}<span class="badge">{t.sync.unknown}</span>{/if}
            </td>
            {#if mayEdit || now.members.some(mayRemove)}
              <td>
                {#if mayEdit}<button type="button" class="small" aria-label="{t.event.edit}: {member.name}" onclick={() => (editing = member)}>{t.event.edit}</button>{/if}
                {#if mayRemove(member)}<button type="button" class="small danger" aria-label="{t.systems.remove}: {member.name}" onclick={() => remove(member).catch(notices.fail)}>{t.systems.remove}</button>{/if}
              </td>
            {/if}
          </tr>
        {/each}
      </tbody>
    </table>
  </div>
  {#if mayEdit}<Invitations revoked={(name) => invite?.forget(name)} />{/if}
  <details class="quiet"><summary>{t.needs.details}</summary>{t.network.same} <code>{now.frontier.slice(0, 16)}</code></details>
{/if}
{#if editing}<EditOffice member={editing} close={() => (editing = null)} />{/if}
