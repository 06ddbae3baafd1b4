<!-- What has just happened. -->
<script lang="ts">
  import { notices } from './notices.svelte';
  import { t } from './texts';
</script>

<div class="notices" role="log" aria-live="polite">
  {#each notices.all as notice (notice)}
    <p class={['notice', { error: notice.isError }]}>
      {notice.text}
      {#if notice.href}<a href={notice.href} onclick={() => notices.dismiss(notice)}>{t.frame.show}</a>{/if}
      {#if notice.undo}<button type="button" class="small" onclick={() => notices.takeBack(notice)}>{t.frame.undo}</button>{/if}
      <button type="button" class="plain" aria-label={t.frame.dismiss} onclick={() => notices.dismiss(notice)}>✕</button>
    </p>
  {/each}
</div>
