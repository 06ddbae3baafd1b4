<!-- A conflict, as every view shows it: the field, and each choice with its author and result. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { segment } from '../lib/api';
  import { isRepeated } from '../lib/clicks';
  import { directory } from '../lib/directory.svelte';
  import { whenNear } from '../lib/near';
  import { reading } from '../lib/read.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { eventHref, href, route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { localAt } from '../lib/time';
  import type { Conflict, Policy } from '../lib/types';
  import { describeRequest } from '../policies/pending';
  import { choicesOf, labelOf, type Choice } from './choices';
  import PendingChanges from './PendingChanges.svelte';
  import { resolve } from './resolve';
  import Side from './Side.svelte';
  import { awaitsUser, isOfPolicy, isOfVersions, summaryOf } from './summary';
  import { versionsOf } from './versions';

  interface Props {
    conflict: Conflict;
    /** On a policy's own pages. */
    policy?: Policy;
    /** Called after the user has resolved it. The card disappears, so this must move the focus. */
    resolved: () => unknown;
    /** Further buttons. */
    children?: Snippet;
  }
  let { conflict, policy, resolved, children }: Props = $props();

  const { card, kind, uid = '' } = $derived(conflict);
  const hasVersions = $derived(isOfVersions(conflict));
  /** Today can list hundreds of pending changes, so a card reads its policy only once it is near the screen. */
  let isNear = $state(false);
  const read = reading(() => hasVersions && !policy && isNear && `/v1/policies/${segment(uid)}`, (answer: Policy) => answer, ({ uids }) => uids.has(uid));
  // A cached policy could have outdated versions.
  const subject = $derived(policy ?? (read.askedAt > 0 ? read.value : undefined));
  const { choices, notes } = $derived.by(() => {
    if (kind === 'dispute' && subject) return versionsOf(conflict, subject, policy !== undefined);
    return { choices: card && !hasVersions ? choicesOf(conflict, card) : [], notes: [] };
  });
  const review = $derived(href('policies', policy ? route.parts[1]! : uid, 'review'));
  const hasDetails = ({ name, result, offer }: Choice) => name !== '' || result.excerpts.length > 0 || offer.makes_author;
  const mayResolve = $derived(choices.some(({ offer }) => offer.may));
  const link = $derived(kind === 'fork' ? href('offices') : isOfPolicy(conflict) ? href('policies', uid) : eventHref(uid, {}));
  const isLinked = $derived(conflict.id === route.parts[1]);
  let reason = $state('');
  let isBusy = $state(false);

  async function choose(choice: Choice, click: MouseEvent) {
    if (isBusy || isRepeated(click)) return;
    const done = resolved;
    isBusy = true;
    if (await resolve(conflict, choice, reason.trim() || undefined)) await done();
    isBusy = false;
  }
</script>

{#snippet button(choice: Choice, description?: string)}
  {#if choice.offer.may}
    {#if choice.offer.makes_author}<p class="quiet">{t.needs.makesAuthor}</p>{/if}
    <button type="button" aria-describedby={description} aria-disabled={isBusy} onclick={(event) => choose(choice, event)}>{choice.button}</button>
  {:else if description && choice.result.excerpts.length === 0}
    <p>{choice.button}</p>
  {/if}
{/snippet}

<article class="need screen {kind === 'approval' ? 'pending-change' : 'conflict'}" class:linked={isLinked} aria-label={conflict.title} {@attach whenNear(() => (isNear = true))} {@attach (element) => void (isLinked && element.scrollIntoView({ block: 'center' }))}>
  <div class="subject">
    <p>{policy && hasVersions ? describeRequest(policy) : summaryOf(conflict)} {#if !policy && !hasVersions}<a href={link}>{t.frame.show}</a>{/if}</p>
    {#if hasVersions && route.parts[2] !== 'review'}<a class="button small" class:primary={policy && awaitsUser(conflict)} href={review}>{t.needs.read}</a>{/if}
  </div>
  {#if read.problem}<p class="problem">{read.problem}</p>{/if}
  {#if kind === 'approval' && subject?.changed}<PendingChanges policy={subject} />{/if}
  {#if card && choices.some(hasDetails)}
    {#if !hasVersions}<p class="label">{labelOf(conflict, card)} {#if card.blocks_approval}<span class="badge warning">{t.needs.blocks}</span>{/if}</p>{/if}
    <div class="alternatives">
      {#each choices.filter(hasDetails) as choice, index (index)}
        <Side name={choice.name} note={choice.note} badge={choice.badge} result={choice.result}>
          {#snippet children(description)}{@render button(choice, description)}{/snippet}
        </Side>
      {/each}
    </div>
  {/if}
  {#each notes as note, index (index)}<p class="quiet">{note}</p>{/each}
  {#if mayResolve}
    <div class="buttons">
      {#if kind === 'booking'}
        {@const { start } = conflict.values.at(-1)!.value as { start: string }}
        <a class="button" href={href('calendar', 'day', localAt(start).slice(0, 10), uid)}>{t.needs.otherRoom}</a>
      {/if}
      {#each choices.filter((choice) => !hasDetails(choice)) as choice, index (index)}{@render button(choice)}{/each}
      {@render children?.()}
    </div>
    {#if isOfPolicy(conflict) && directory.hasLevel4}<details><summary class="quiet">{t.needs.addReason}</summary><ReasonField bind:reason /></details>{/if}
  {/if}
</article>
