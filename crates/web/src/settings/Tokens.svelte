<!-- Named API tokens for other systems. -->
<script lang="ts">
  import type { AddedToken, TokenList, TokenScope } from '../lib/answers';
  import { post, segment } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { t } from './texts';
  import { atMoment } from '../lib/time';
  import ToCopy from '../lib/ToCopy.svelte';
  import { confirmRemoval } from './removal';
  import { Submission } from './submission.svelte';

  const SCOPES = ['read', 'metrics', 'integration', 'publisher'] as const;
  const DAY_S = 86_400;
  const id = $props.id();
  const tokens = reading(() => '/v1/tokens', (list: TokenList) => list.tokens, () => false);
  let name = $state('');
  let scope = $state<TokenScope>('read');
  let days = $state<number | null>(null);
  let added = $state<AddedToken | null>(null);
  const submission = new Submission();

  async function add() {
    added = await post<AddedToken>('/v1/tokens', { name: name.trim(), scope, ttl_s: days && days * DAY_S });
    name = '';
  }

  async function remove(token: string) {
    if ((await confirmRemoval(token, `/v1/tokens/${segment(token)}`, { text: t.tokens.removal })) && added?.name === token) added = null;
  }
</script>

<h1>{t.menu.tokens}</h1>
<section class="card" aria-label={t.tokens.add}>
  <p>{t.tokens.about}</p>
  <form class="setup" onsubmit={submission.of(add)}>
    <label for="{id}-name">{t.rooms.name}</label>
    <input id="{id}-name" bind:value={name} required maxlength="48" autocomplete="off" placeholder="hr-system" />
    <label for="{id}-scope">{t.tokens.scope}</label>
    <select id="{id}-scope" aria-describedby="{id}-hint" bind:value={scope}>{#each SCOPES as choice (choice)}<option value={choice}>{t.tokens[choice]}</option>{/each}</select>
    <p class="quiet" id="{id}-hint">{t.tokens[`${scope}Hint`]}</p>
    <label for="{id}-days">{t.tokens.days}</label>
    <input id="{id}-days" type="number" min="1" max="3653" bind:value={days} />
    <button class="primary">{t.tokens.add}</button>
  </form>
  {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
  <div role="status">{#if added}<ToCopy name={added.name} text={added.token} /><p>{t.tokens.once}</p>{/if}</div>
</section>
{#if tokens.problem}<p class="problem" role="alert">{tokens.problem}</p>{/if}
{#if tokens.value?.length}
  <ul class="users" aria-label={t.menu.tokens}>
    {#each tokens.value as token (token.name)}
      {const expiry = $derived(token.expired ? t.tokens.expired : token.expires && t.tokens.expires(atMoment(token.expires)))}
      <li>
        <strong>{token.name} <span class="quiet">{[t.tokens[token.scope], expiry].filter(Boolean).join(' · ')}</span></strong>
        <button type="button" class="small danger" aria-label="{t.systems.remove}: {token.name}" onclick={() => remove(token.name)}>{t.systems.remove}</button>
      </li>
    {/each}
  </ul>
{/if}
