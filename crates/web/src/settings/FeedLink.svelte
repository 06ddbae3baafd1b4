<!-- A read-only link for apps without CalDAV: a user's own events, or the policies for the administrator, who has no events. -->
<script lang="ts">
  import type { AddedFeed, FeedList, Me } from '../lib/answers';
  import { explain, get, post, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { login } from '../lib/session.svelte';
  import ToCopy from '../lib/ToCopy.svelte';
  import { confirmRemoval } from './removal';
  import { t } from './texts';

  const OWN = '/v1/me/feed';
  /** The active links, each with the path that revokes it. */
  let links = $state.raw<{ path: string; text: string }[] | null>(null);
  let made = $state.raw<{ path: string; url: string } | null>(null);
  let problem = $state<string | null>(null);
  let isBusy = $state(false);
  const replaces = $derived(login.isUser && Boolean(links?.length));
  const pathOf = (id: string) => (login.isUser ? OWN : `/v1/feeds/${segment(id)}`);
  const fail = (error: unknown) => void (problem = explain(error));

  async function load() {
    if (login.isUser) return void (links = (await get<Me>('/v1/me')).has_feed ? [{ path: OWN, text: t.feedLink.active }] : []);
    const feeds = (await get<FeedList>('/v1/feeds')).feeds.filter(({ calendar, user }) => calendar === 'policies' && !user);
    links = feeds.sort((a, b) => a.added - b.added).map(({ id, added }) => ({ path: pathOf(id), text: t.feedLink.created(new Date(added).toLocaleString()) }));
  }
  $effect(() => void load().catch(fail));

  async function create() {
    if (replaces && !(await confirm({ title: t.feedLink.replace, text: t.feedLink.stops, action: t.feedLink.replace, isDanger: true }))) return;
    [problem, isBusy] = [null, true];
    try {
      const { id, path } = await (login.isUser ? post<AddedFeed>(OWN) : post<AddedFeed>('/v1/feeds', { calendar: 'policies' }));
      made = { path: pathOf(id), url: location.origin + path };
      await load();
    } catch (error) {
      fail(error);
    } finally {
      isBusy = false;
    }
  }

  async function revoke(path: string) {
    if (!(await confirmRemoval(t.feedLink.name, path, { text: t.feedLink.stops }))) return;
    if (made?.path === path) made = null;
    await load().catch(fail);
  }
</script>

<section class="card" aria-labelledby="feed-title">
  <h2 id="feed-title">{t.feedLink.title}</h2>
  <p>{login.isUser ? t.feedLink.own : t.feedLink.policies} {t.feedLink.reach}</p>
  <div role="status">
    {#if made}
      <ToCopy name={t.feedLink.name} text={made.url} />
      <p>{t.feedLink.secret}</p>
      <ul>
        <li>{t.feedLink.outlook}</li>
        <li>{t.feedLink.google}</li>
      </ul>
    {/if}
  </div>
  {#each links ?? [] as { path, text } (path)}
    <p>{text} <button type="button" class="small danger" onclick={() => revoke(path)}>{t.apps.takeBack}</button></p>
  {/each}
  {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
  <button type="button" disabled={!links} onclick={() => isBusy || create()}>{replaces ? t.feedLink.replace : t.feedLink.create}</button>
</section>
