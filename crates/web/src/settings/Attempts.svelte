<!-- A subscription's attempt log, which is read only while it is open. -->
<script lang="ts">
  import type { AttemptList } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { scrolls } from '../lib/scrolls';
  import { t } from './texts';
  import { format, localAt, wall } from '../lib/time';

  let { subscription }: { subscription: string } = $props();
  const [FIRST_ROWS, ALL_ROWS] = [10, 1000];
  /** The event stream does not announce attempts. */
  const POLL_MS = 3000;
  const BADGES = { confirmed: 'good', flagged: 'warning', failed: 'bad' };
  let open = $state(false);
  let errors = $state(false);
  let limit = $state(FIRST_ROWS);
  const log = reading(
    () => open && withQuery(`/v1/subscriptions/${subscription}/attempts`, { errors: String(errors), limit }),
    (page: AttemptList) => page,
    () => false,
    POLL_MS,
  );
  const withSeconds = (time: number) => format({ dateStyle: 'medium', timeStyle: 'medium' }).format(wall(localAt(time)));
</script>

<details class="attempts" bind:open>
  <summary>{t.attempts.title}</summary>
  {#if open}
    <label><input type="checkbox" bind:checked={errors} /> {t.attempts.onlyErrors}</label>
    {#if log.problem}<p class="problem" role="alert">{log.problem}</p>{/if}
    {#if log.value?.attempts.length === 0}
      <p class="quiet">{t.attempts.none}</p>
    {:else if log.value}
      <div class="scroll" {@attach scrolls}>
        <table>
          <thead>
            <tr>
              <th scope="col">{t.attempts.event}</th>
              <th scope="col">{t.attempts.result}</th>
              <th scope="col">{t.attempts.time}</th>
              <th scope="col">{t.attempts.duration}</th>
            </tr>
          </thead>
          <tbody>
            {#each log.value.attempts as attempt, index (index)}
              <tr>
                <th scope="row">{attempt.title ?? t.attempts.hidden} <span class="quiet">{attempt.type} · {attempt.version}</span></th>
                <td>
                  <span class="badge {BADGES[attempt.status]}">{t.attempts.statuses[attempt.status]}</span>
                  {attempt.http_status}
                  {#if attempt.status === 'failed'}<span lang="en">{attempt.error}</span>{/if}
                  {#if attempt.resolved}<div class="quiet">{t.attempts.resolved}</div>
                  {:else if attempt.status === 'flagged'}<div class="quiet">{t.attempts.notRetried}</div>{/if}
                </td>
                <td>{withSeconds(attempt.time)}</td>
                <td>{attempt.duration_ms} ms</td>
              </tr>
            {/each}
          </tbody>
        </table>
      </div>
      {#if log.value.next}<button type="button" class="small" onclick={() => (limit = ALL_ROWS)}>{t.attempts.older}</button>{/if}
    {/if}
  {/if}
</details>
