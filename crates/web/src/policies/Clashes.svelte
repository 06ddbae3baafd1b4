<!-- The fields in which the form clashes with the saved version, as a conflict's card would show them. -->
<script lang="ts">
  import { compare, describeTerms, labelOfTerm } from '../conflicts/results';
  import Side from '../conflicts/Side.svelte';
  import type { EventHistory } from '../lib/answers';
  import { segment } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import { atZonedMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { amendmentsOf } from './amendments';
  import { SIDES, type Clash, type Side as Chosen } from './merge';

  /** `day` is the day whose terms the form changes. */
  let { policy, day, clashes, choices = $bindable() }: { policy: Policy; day: string; clashes: Clash[]; choices: Record<string, Chosen> } = $props();
  const id = $props.id();

  const MEMBERS: Record<string, string> = { start_date: 'start', end_date: 'end', 'fasti:meeting': 'meetings', 'fasti:implement_by': 'implementBy' };
  const history = reading(() => `/v1/events/${segment(policy.uid)}/history?limit=100`, ({ edits }: EventHistory) => edits);

  /** Where the value that applies on the day is stored. */
  function pathOf(field: string): string {
    const amendment = amendmentsOf(policy.content).filter(([from, fields]) => from <= day && Object.hasOwn(fields, field.split('/')[0]!)).at(-1);
    if (amendment) return `fasti:policy/amendments/${amendment[0]}/${field}`;
    if (field === 'title' || field === 'description') return field;
    return `fasti:policy/${Object.hasOwn(MEMBERS, field) ? MEMBERS[field] : field.startsWith('fasti:') ? field.slice('fasti:'.length) : `payload/${field}`}`;
  }

  function lastChange(field: string): string | undefined {
    const path = pathOf(field);
    const edit = history.askedAt > 0 ? history.value?.filter(({ fields }) => fields.includes(path)).at(-1) : undefined;
    return edit && t.event.by(signer(edit), atZonedMoment(edit.time));
  }
</script>

{#each clashes as { key, field, variants, passages }, index (key)}
  {const results = $derived(compare(describeTerms(field, variants, day), passages, field === 'description'))}
  <fieldset class="clash">
    <legend>{labelOfTerm(field)}</legend>
    <div class="alternatives">
      {#each SIDES as side, place (side)}
        <Side name={t.authoring.sides[side]} note={side === 'theirs' ? lastChange(field) : undefined} result={results[place]!}>
          {#snippet children(description)}
            <label><input type="radio" name="{id}-{index}" aria-describedby={description} checked={choices[key] === side} onchange={() => (choices[key] = side)} /> {t.authoring[side]}</label>
          {/snippet}
        </Side>
      {/each}
    </div>
  </fieldset>
{/each}
