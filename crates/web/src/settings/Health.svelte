<!-- The results of `fasti doctor`, worst first. -->
<script lang="ts">
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { CHECK_REMEDIES } from './advice';
  import { t } from './texts';

  const SEVERITIES = ['error', 'warning', 'ok'] as const;
  interface Check {
    id: string;
    status: (typeof SEVERITIES)[number];
    summary: string;
    remedy?: string | null;
  }

  const checks = reading(() => '/v1/doctor', (answer: { checks: Check[] }) => answer.checks, () => false);
  const sorted = $derived(SEVERITIES.flatMap((severity) => (checks.value ?? []).filter(({ status }) => status === severity)));
  const problems = $derived(sorted.filter(({ status }) => status !== 'ok').length);
</script>

{#snippet withCode(text: string)}
  {#each text.split('`') as part, index (index)}{#if index % 2 === 1}<code>{part}</code>{:else}{part}{/if}{/each}
{/snippet}

<header class="bar">
  <h1>{t.menu.health}</h1>
  <button type="button" class="end" onclick={() => checks.again()}>{t.health.run}</button>
</header>
{#if checks.problem}<p class="problem" role="alert">{checks.problem}</p>{/if}
<p role="status">{checks.askedAt === 0 || checks.problem ? '' : problems === 0 ? t.health.allGood : t.health.problems(problems)}</p>
{#if sorted.length > 0}
  <ul class="checks">
    {#each sorted as { id, status, summary, remedy }, index (index)}
      {const own = $derived(CHECK_REMEDIES[id])}
      <li data-check={id}>
        <span class={['badge', { good: status === 'ok', warning: status === 'warning', bad: status === 'error' }]}>{t.health.statuses[status]}</span>
        <div>
          <span lang="en">{@render withCode(summary)}</span>
          {#if remedy}
            <p class="quiet">
              {#each own?.views ?? [] as view (view)}<a href={href(view)}>{t.menu[view]}</a>{view === own?.views.at(-1) ? ': ' : ', '}{/each}
              <span lang={own?.text ? undefined : 'en'}>{@render withCode(own?.text ?? remedy)}</span>
            </p>
          {/if}
        </div>
      </li>
    {/each}
  </ul>
{/if}
