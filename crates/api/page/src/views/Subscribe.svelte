<!-- Adding an external system. Its secret is shown once. -->
<script lang="ts">
  import { ask, explain, post, segment } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { t } from '../lib/texts';
  import ToCopy from '../lib/ToCopy.svelte';
  import type { Subscription } from '../lib/types';

  const id = $props.id();
  const empty = { name: '', url: '', fromBeginning: false, approved: false };
  let form = $state({ ...empty });
  let added = $state<Subscription | null>(null);
  let problem = $state<string | null>(null);
  /** Whether it is there: an address is soon mistyped. */
  let answer = $state<string | null>(null);

  async function add(event: SubmitEvent) {
    event.preventDefault();
    problem = null;
    const { name, url, fromBeginning, approved } = form;
    try {
      const start = fromBeginning ? 'beginning' : 'now';
      added = await post<Subscription>('/v1/subscriptions', { name, callback_url: url, approved, start });
      form = { ...empty };
      answer = null;
      notices.tell(t.systems.added(name), async () => (await ask('DELETE', `/v1/subscriptions/${segment(name)}`), (added = null), true));
      const { problem: why } = await post<{ problem?: string | null }>(`/v1/subscriptions/${segment(name)}/test`);
      answer = why ? t.systems.silent(name, why) : t.systems.answered(name);
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

<p>{t.systems.what}</p>
<form class="inline" onsubmit={add}>
  <label for="{id}-name">{t.apps.name}</label>
  <input id="{id}-name" bind:value={form.name} required autocomplete="off" />
  <label for="{id}-url">{t.apps.address}</label>
  <input id="{id}-url" bind:value={form.url} required autocomplete="off" size="36" placeholder="https://…" />
  <label><input type="checkbox" bind:checked={form.fromBeginning} /> {t.systems.fromBeginning}</label>
  <label><input type="checkbox" bind:checked={form.approved} /> {t.systems.approved}</label>
  <button class="primary">{t.systems.addButton}</button>
</form>
{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#if added}
  <div role="status">
    <p><strong>{added.name}</strong>{#if added.secret}: {t.systems.signed}{/if}</p>
    {#if answer}<p>{answer}</p>{/if}
    {#if added.secret}<ToCopy name={t.systems.secret} text={added.secret} />{/if}
  </div>
{/if}
