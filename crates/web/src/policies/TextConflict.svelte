<!-- The passages in which a conflict's texts or lists differ, side by side under their authors' names. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import type { Conflict } from '../lib/types';
  import { said, signer } from '../views/said';
  import { outlastedErasure } from './conflicts';
  import { changedParagraphs, differencesInAmendment } from './differences';
  import Differences from './Differences.svelte';

  let { conflict }: { conflict: Conflict } = $props();

  const { path = '', values, passages = [], choices } = $derived(conflict);
  const offers = (choice: string) => choices.some(({ keep }) => keep === choice);
  const isOfAmendment = $derived(offers('as-written'));
  const earlier = $derived(outlastedErasure(conflict) ? t.needs.beforeAmendment : t.needs.withoutWithdrawn);
  /** The value without a withdrawn change has no author. */
  const names = $derived(values.map((value, place) => (!isOfAmendment ? signer(value) : place === 0 ? `${t.needs.amendment} · ${signer(value)}` : offers('earlier') ? earlier : signer(value))));
  const itemOf = (item: unknown) => (item instanceof Object && 'name' in item ? String(item.name) : said(item));
  const textOf = (value: unknown) => (Array.isArray(value) ? value.map(itemOf).join('\n') : typeof value === 'string' ? value : '');
</script>

{#snippet sides(texts: unknown[], before = '', after = '', isWhole = false)}
  <dl class="passage" class:whole={isWhole}>
    {#each texts as value, place (place)}
      {@const text = textOf(value).trim()}
      <div>
        <dt>{names[place]}</dt>
        <dd>{#if isWhole}{text}{:else}<span class="context">{before.trim()}</span> <mark>{#if text}{text}{:else}<i>{t.needs.noPassage}</i>{/if}</mark> <span class="context">{after.trim()}</span>{/if}</dd>
      </div>
    {/each}
  </dl>
{/snippet}

{#each passages as passage, place (place)}
  {@render sides(passage.values, passage.before, passage.after)}
{:else}
  {#each values.slice(1) as other, place (place)}
    <p class="authors"><del>{names[0]}</del> → <ins>{names[place + 1]}</ins></p>
    <Differences changes={isOfAmendment ? differencesInAmendment(path, values[0]!.value, other.value) : [{ key: 'text', name: t.policies.text, passages: changedParagraphs(textOf(values[0]!.value), textOf(other.value)) }]} />
  {/each}
{/each}
{#if passages.length > 0}<details><summary>{t.needs.showWhole}</summary>{@render sides(values.map(({ value }) => value), '', '', true)}</details>{/if}
{#if !isOfAmendment}<p class="quiet">{t.needs.dropsOther}</p>{/if}
