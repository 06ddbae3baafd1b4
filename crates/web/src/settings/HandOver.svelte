<!-- Gives a user's upcoming events to another user, after a preview. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { HandedOver, PrivateHandOver, User } from '../lib/answers';
  import { Problem, ask, explain, post, segment } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { remindOfAll } from '../lib/surprises';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  let props: { user: User; users: User[]; close: () => void } = $props();
  const { user, users, close } = untrack(() => ({ ...props }));
  const id = $props.id();
  const SHOWN_MAX = 100;
  const PRIVATE_CHOICES: PrivateHandOver[] = ['keep', 'transfer', 'cancel'];
  const candidates = users.filter((other) => other.id !== user.id && !other.disabled && other.role !== 'reader');

  const form = $state({ to: '', private: 'keep' as PrivateHandOver });
  /** A preview counts only for the choices that it was made for. */
  let previewed = $state.raw<{ choices: string; events: HandedOver['events']; etag: string } | null>(null);
  const events = $derived(previewed?.choices === JSON.stringify(form) ? previewed.events : null);
  const submission = new Submission();

  const path = `/v1/users/${segment(user.id)}/hand-over`;
  const request = () => ({ ...form, to: form.to.trim() });

  async function preview() {
    const choices = JSON.stringify(form);
    const { events, etag } = await post<HandedOver>(path, { ...request(), dry_run: true });
    previewed = { choices, events, etag };
  }

  async function handOver(etag: string): Promise<HandedOver> {
    try {
      return (await ask<HandedOver>('POST', path, request(), { 'if-match': `"${etag}"` })).body;
    } catch (error) {
      if (!(error instanceof Problem && error.isStale)) throw error;
      await preview();
      throw new Error(t.handOver.changed, { cause: error });
    }
  }

  async function submit() {
    if (events === null) return preview();
    const result = await handOver(previewed!.etag);
    notices.tell(t.handOver.done(result.events.filter(({ outcome }) => outcome === 'transferred').length, form.to));
    remindOfAll(result);
    close();
  }

  const describe = (error: unknown) => (error instanceof Problem && error.path === 'to' ? t.handOver.wrongUser : explain(error));
</script>

<Dialog title={t.handOver.title(user.name)} {close}>
  <form class="setup" onsubmit={submission.of(submit, describe)}>
    <p>{t.handOver.about}</p>
    <label for="{id}-to">{t.handOver.to}</label>
    <input id="{id}-to" list="{id}-users" required aria-describedby="{id}-hint" bind:value={form.to} autocomplete="off" autocapitalize="none" />
    <datalist id="{id}-users">{#each candidates as { id, name } (id)}<option value={name}></option>{/each}</datalist>
    <p class="quiet" id="{id}-hint">{t.handOver.hint}</p>
    <label for="{id}-private">{t.handOver.private}</label>
    <select id="{id}-private" bind:value={form.private}>{#each PRIVATE_CHOICES as choice (choice)}<option value={choice}>{t.handOver[choice]}</option>{/each}</select>
    <div role="status">
      {#if events?.length === 0}<p>{t.handOver.none}</p>
      {:else if events}
        <ul>
          {#each events.slice(0, SHOWN_MAX) as { uid, title, outcome } (uid)}<li>{title || t.retention.untitled} <span class="quiet">{t.handOver[outcome]}</span></li>{/each}
          {#if events.length > SHOWN_MAX}<li>{t.calendar.more(events.length - SHOWN_MAX)}</li>{/if}
        </ul>
      {/if}
    </div>
    {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
    <div class="buttons">
      <!-- The second click of a double-click would skip the preview. -->
      <button class="primary" disabled={events?.length === 0} onclick={(event) => event.detail > 1 && event.preventDefault()}>{events ? t.handOver.confirm : t.retention.preview}</button>
      <button type="button" onclick={close}>{t.policies.cancel}</button>
    </div>
  </form>
</Dialog>
