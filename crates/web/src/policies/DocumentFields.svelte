<!-- Attaches files to a policy, and removes them. -->
<script lang="ts">
  import { newUid } from '../calendar/writes';
  import { explain } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { t } from '../lib/texts';
  import { INLINE_BYTES_MAX, STORED_BYTES_MAX, STORED_LIMIT, attachmentOf, describeFile, describeSize, nameOf, sizeOf, store, upload, type Attachment, type StoredFile } from './documents';

  /** With `byHash`, new files are uploaded instead of being attached inline. */
  let { documents = $bindable(), files = $bindable(), byHash }: { documents: Record<string, Attachment>; files: StoredFile[]; byHash: boolean } = $props();
  let isUploading = $state(false);
  let problem = $state<string | null>(null);
  let input: HTMLInputElement;

  async function attach(file: File) {
    const used = Object.values(documents).reduce((sum, other) => sum + sizeOf(other), 0);
    if (file.size === 0) throw new Error(t.documents.empty(file.name));
    if (byHash) {
      if (file.size > STORED_BYTES_MAX) throw new Error(t.authoring.tooLarge(file.name, STORED_LIMIT));
      const stored = await store(file);
      files = [...files.filter(({ name }) => name !== stored.name), stored];
      return;
    }
    if (used + file.size > INLINE_BYTES_MAX) throw new Error(t.documents.tooLarge(file.name, describeSize(INLINE_BYTES_MAX)));
    const link = await upload(file);
    documents[newUid()] = link;
  }

  async function chosen() {
    const [file] = input.files ?? [];
    [problem, isUploading] = [null, true];
    if (file) await attach(file).catch((error: unknown) => (problem = explain(error)));
    isUploading = false;
    if (input) input.value = '';
  }

  /** A form that was saved during an upload would lack the file. */
  function blockSubmit(fieldset: HTMLFieldSetElement) {
    const { form } = fieldset;
    const block = (event: Event) => {
      if (!isUploading) return;
      event.preventDefault();
      event.stopImmediatePropagation();
      notices.tell(t.authoring.uploading);
    };
    form?.addEventListener('submit', block, true);
    return () => form?.removeEventListener('submit', block, true);
  }
</script>

<fieldset {@attach blockSubmit}>
  <legend>{t.documents.title}</legend>
  {#each Object.entries(documents) as [id, file] (id)}
    <div class="choices">
      <span class="grows file">{describeFile(file)}</span>
      <button type="button" class="plain" aria-label="{t.systems.remove}: {nameOf(file)}" onclick={() => { delete documents[id]; problem = null; }}>✕</button>
    </div>
  {/each}
  {#each files as file (file)}
    <div class="choices">
      <span class="grows file">{describeFile(attachmentOf(file))}</span>
      <button type="button" class="plain" aria-label="{t.systems.remove}: {file.name}" onclick={() => (files = files.filter((other) => other !== file))}>✕</button>
    </div>
  {/each}
  <input type="file" hidden aria-label={t.documents.attach} bind:this={input} onchange={chosen} />
  <div class="choices">
    <button type="button" class="small" onclick={() => isUploading || input.click()}>{t.documents.attach}</button>
    <span class="quiet" aria-live="polite">{isUploading ? t.authoring.uploading : byHash ? t.authoring.limit(STORED_LIMIT) : t.documents.limit(describeSize(INLINE_BYTES_MAX))}</span>
  </div>
  {#if problem}<p class="problem file" role="alert">{problem}</p>{/if}
</fieldset>
