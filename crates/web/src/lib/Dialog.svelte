<!-- A dialog that has the page to itself: the browser keeps the focus inside, closes it on Escape, and gives the
focus back to where it was. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from './texts';

  /** Without `close`, the user cannot dismiss it. */
  let { title, close, isWide = false, children }: { title: string; close?: () => void; isWide?: boolean; children: Snippet } = $props();
  const id = $props.id();

  function open(dialog: HTMLDialogElement) {
    const before = document.activeElement;
    dialog.showModal();
    return () => {
      dialog.close();
      if (before instanceof HTMLElement && before.isConnected) before.focus();
    };
  }

  /** A click beside it closes it as well, if it began there: who marks a text may end outside. */
  let beganOutside = false;
  const isOutside = (event: MouseEvent) => event.target === event.currentTarget;
</script>

<!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
<!-- svelte-ignore a11y_click_events_have_key_events -->
<dialog
  {@attach open}
  class={{ wide: isWide }}
  aria-labelledby={id}
  oncancel={(event) => {
    event.preventDefault();
    close?.();
  }}
  onpointerdown={(event) => (beganOutside = isOutside(event))}
  onclick={(event) => beganOutside && isOutside(event) && close?.()}
>
  <div class="dialog">
    <header>
      <h2 {id}>{title}</h2>
      {#if close}<button type="button" class="plain" aria-label={t.frame.close} onclick={close}>✕</button>{/if}
    </header>
    {@render children()}
  </div>
</dialog>
