<!-- A policy's open conflicts, with the ways to resolve them. -->
<script lang="ts">
  import { confirm } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import type { Conflict, Policy } from '../lib/types';
  import { needOf, type Choice } from '../today/needs';
  import { signer } from '../views/said';
  import { adoptedOf, amendmentsOf } from './amendments';
  import { conflictsOf } from './conflicts';
  import { formOf } from './form';
  import { forms } from './forms.svelte';
  import type { Draft } from './proposal';
  import { attempt, pathOf } from './requests';
  import TextConflict from './TextConflict.svelte';

  /** `resolved` is called after the user has resolved one. */
  let { policy, edit, resolved }: { policy: Policy; edit: (draft: Draft) => void; resolved?: () => Promise<void> } = $props();

  const load = async (_: string, signal: AbortSignal) => JSON.stringify(await conflictsOf(policy.uid, signal));
  const read = reading(() => `${pathOf(policy)}#conflicts`, (all: Conflict[]) => all, undefined, undefined, load);

  /** The adopted text is the base of the merge. With an amended text, the editor could correct another period. From level 4, the node has merged the texts. */
  const base = $derived(!directory.hasLevel4 && policy.changed && !amendmentsOf(policy.content).some(([, fields]) => 'description' in fields) ? adoptedOf(policy)?.content.description : undefined);

  /** Reopens the other author's edit. Saving merges it into the current text, and asks about paragraphs that both changed. */
  function combine(text: string, description: string) {
    const event = { ...forms.loaded!.draftOf(policy).seen.event, description };
    edit({ seen: { event }, form: { ...formOf(event), text }, isAmendment: false });
  }

  async function decide({ label, act, hasReason, preview }: Choice) {
    // If the dry run fails, the decision reports the same error.
    const warnings = await preview?.().catch(() => []);
    const answer = act && (await confirm({ title: policy.title, text: t.today.deciding(label), warnings, action: t.frame.confirm, hasReason }));
    if (act && answer && (await attempt(() => act(answer.reason), t.today.decided))) await resolved?.();
  }
</script>

{#if read.problem}<p class="problem" role="alert">{read.problem}</p>{/if}
{#each (read.askedAt > 0 && read.value) || [] as conflict (conflict.id)}
  {@const need = needOf(conflict)}
  {@const [current, other, ...more] = conflict.values}
  <section class="review update screen" aria-label={need.text}>
    <header><h2>{need.text}</h2></header>
    {#if conflict.kind === 'field' && current && other}<p>{t.needs.notIncluded(signer(current), [other, ...more].map(signer).join(', '))}</p>{/if}
    {#if need.texts}<TextConflict conflict={need.texts} />{/if}
    {#if need.times}<p class="quiet">{need.times}</p>{/if}
    {#if conflict.choices.some(({ may }) => may)}
      <div class="buttons">
        {#if forms.loaded && conflict.path === 'description' && base !== undefined && typeof other?.value === 'string' && more.length === 0}
          <button type="button" class="primary" onclick={() => combine(String(other.value), base)}>{t.needs.combine}</button>
        {/if}
        {#each need.choices.filter(({ act }) => act) as choice, place (place)}<button type="button" onclick={() => decide(choice)}>{choice.label}</button>{/each}
      </div>
    {/if}
  </section>
{/each}
