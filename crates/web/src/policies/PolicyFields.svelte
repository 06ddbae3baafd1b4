<!-- What a policy is made of. -->
<script lang="ts">
  import AudienceFields from './AudienceFields.svelte';
  import { hasPictures, shapeOf } from './clipboard';
  import CustomFields from './CustomFields.svelte';
  import DayZone from './DayZone.svelte';
  import DeadlineFields from './DeadlineFields.svelte';
  import DocumentFields from './DocumentFields.svelte';
  import type { Form } from './form';
  import MeetingFields from './MeetingFields.svelte';
  import Prose from './Prose.svelte';
  import { t } from './texts';

  /** An ordinary event can be approved too, but has no audience, meeting or deadlines. */
  let { form = $bindable(), hasTerms = true, isAdopted = false }: { form: Form; hasTerms?: boolean; isAdopted?: boolean } = $props();
  const id = $props.id();
  let isPreview = $state(false);
  /** The number of pictures that the last paste left out. */
  let lostPictures = $state(0);
  /** An estimate for browsers without `field-sizing`. */
  const rows = $derived(form.text.split('\n').reduce((sum, line) => sum + 1 + Math.floor(line.length / 80), 1));

  /** Formatted text becomes Markdown. Anything else, such as Markdown from a code editor, is pasted as it is. */
  async function paste(event: ClipboardEvent & { currentTarget: HTMLTextAreaElement }) {
    const [area, html, plain] = [event.currentTarget, event.clipboardData?.getData('text/html') ?? '', event.clipboardData?.getData('text/plain') ?? ''];
    // A copied picture or a screenshot comes as a file. Word adds a picture of any copied text, which is no loss.
    lostPictures = plain.trim() ? 0 : [...(event.clipboardData?.files ?? [])].filter(({ type }) => type.startsWith('image/')).length;
    if (lostPictures > 0) return event.preventDefault();

    const shape = shapeOf(html, plain);
    if (shape === 'plain') return;
    event.preventDefault();
    const { text, pictures } = await import('./paste').then(({ markdownOf }) => markdownOf(html, t.wording.picture, shape)).catch(() => ({ text: plain, pictures: Number(hasPictures(html)) }));
    lostPictures = pictures;
    // Blank lines keep the pasted blocks apart from the text around them.
    const [before, after] = [area.value.slice(0, area.selectionStart), area.value.slice(area.selectionEnd)];
    area.focus();
    // Unlike setting the value, this can be undone.
    document.execCommand('insertText', false, shape === 'inline' ? plain.replace(/\S(.*\S)?|^\s*$/s, () => text) : `${/^$|\n\n$/.test(before) ? '' : before.endsWith('\n') ? '\n' : '\n\n'}${text}${after.startsWith('\n\n') ? '' : '\n\n'}`);
  }
</script>

{#snippet dates()}
  <div class="when">
    <label>{t.policies.first} <input type="date" bind:value={form.first} required /></label>
    <label>{t.policies.last} <input type="date" min={form.first} bind:value={form.last} /></label>
    <DayZone />
  </div>
{/snippet}

<div class="policy-fields">
  <div>
    <label for="{id}-title">{t.policies.name}</label>
    <input id="{id}-title" bind:value={form.title} required autocomplete="off" />
    {#if hasTerms && !isAdopted}{@render dates()}{/if}
    <label for="{id}-text">{t.policies.text}</label>
    <div>
      {#if lostPictures > 0}
        <p class="lost-pictures" role="alert">
          <span>{t.wording.lostPictures(lostPictures)}</span>
          <button type="button" class="small" onclick={() => (lostPictures = 0)}>{t.wording.dismiss}</button>
        </p>
      {/if}
      <textarea id="{id}-text" class="source" {rows} aria-describedby="{id}-markdown" hidden={isPreview} onpaste={paste} bind:value={form.text}></textarea>
    </div>
    {#if isPreview}<div class="card"><Prose text={form.text} level={3} /></div>{/if}
    <div class="choices">
      <button type="button" class="small" aria-pressed={isPreview} onclick={() => (isPreview = !isPreview)}>{t.authoring.preview}</button>
      <span id="{id}-markdown" class="quiet">{t.authoring.markdown}</span>
    </div>
    <DocumentFields bind:documents={form.documents} bind:files={form.files} byHash={hasTerms} />
  </div>
  {#if hasTerms}
    <div>
      {#if isAdopted}
        <fieldset class="whole-policy" aria-describedby="{id}-dates">
          <legend>{t.wording.wholePolicy}</legend>
          <p id="{id}-dates" class="quiet">{t.wording.movesWhole}</p>
          {@render dates()}
        </fieldset>
      {/if}
      <AudienceFields bind:offices={form.offices} />
      <MeetingFields bind:meeting={form.meeting} first={form.first} />
      <DeadlineFields bind:deadlines={form.deadlines} />
      <CustomFields bind:fields={form.custom} />
      <label>{t.terms.due} <input type="date" aria-describedby="{id}-due" bind:value={form.due} /></label>
      <p id="{id}-due" class="quiet">{isAdopted ? t.authoring.dueAgain : t.authoring.dueFirst}</p>
      {#if !isAdopted}<label>{t.authoring.replaces} <input placeholder={t.policies.number} autocomplete="off" bind:value={form.replaces} /></label>{/if}
    </div>
  {/if}
</div>
