<!-- The offices of a large network, whose map has no room for their states. The troubled ones are at the top. -->
<script lang="ts">
  import { scrolls } from '../lib/scrolls';
  import { t } from '../lib/texts';
  import { words } from '../texts/network';
  import Mark from './Mark.svelte';
  import { describeLinks, hasProblem, type OfficeView } from './offices';

  let { offices, policy }: { offices: OfficeView[]; policy: string | undefined } = $props();
  const rows = $derived(offices.toSorted((a, b) => Number(b.isSelf) - Number(a.isSelf) || Number(hasProblem(b)) - Number(hasProblem(a))));
</script>

<div class="scroll" {@attach scrolls}>
  <table aria-label={t.menu.offices}>
    <thead>
      <tr>
        <th scope="col">{t.network.office}</th>
        <th scope="col">{t.systems.state}</th>
        {#if policy !== undefined}<th scope="col">{policy}</th>{/if}
        <th scope="col">{t.menu.systems}</th>
        <th scope="col">{words.links}</th>
      </tr>
    </thead>
    <tbody>
      {#each rows as office (office.id)}
        <tr>
          <th scope="row">{office.name}{#if office.isSelf}<span class="quiet">{t.states.self}</span>{/if}</th>
          <td>
            <span class="line"><Mark tone={office.tone} /> {office.holds !== undefined && office.isOnline && office.tone !== 'bad' ? t.states.linked : office.state}</span>
            {#each office.reasons as reason (reason)}<span class="reason">{reason}</span>{/each}
          </td>
          {#if policy !== undefined}<td>{office.holds ? words.received : words.noReceipt}</td>{/if}
          <td>
            {#each office.systems as { name, tone, state, reason } (name)}
              <span class="line"><Mark {tone} /> {name}: {state}</span><span class="reason">{reason}</span>
            {:else}<span class="quiet">{words.none}</span>{/each}
          </td>
          <td>{describeLinks(office, offices)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</div>
