<!-- A document's name, which downloads it. -->
<script lang="ts">
  import { notices } from '../lib/notices.svelte';
  import { download, hasContent, type Attachment } from './documents';

  let { file, text }: { file: Attachment; text: string } = $props();
</script>

{#if hasContent(file)}<button type="button" class="download" onclick={() => download(file).catch(notices.fail)}>{text}</button>{:else}{text}{/if}
