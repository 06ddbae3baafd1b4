<!-- Chooses the offices that a policy applies to. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import { uniqueBy } from '../lib/unique';
  import { currentKey, currentName, type Office } from './audience';

  let { offices = $bindable(), legend = t.terms.audience }: { offices: Office[] | null; legend?: string } = $props();
  const id = $props.id();

  /** Former members stay in the list, so that they can be unchecked and checked again. */
  const initial = untrack(() => $state.snapshot(offices) ?? []);
  const choices = $derived([...directory.offices.filter((member) => !initial.some((listed) => currentKey(listed) === member.office)), ...initial].sort((a, b) => currentName(a).localeCompare(currentName(b))));
  const isChosen = ({ office }: Office) => offices?.some((chosen) => chosen.office === office);

  function toggle({ office, name }: Office) {
    const others = offices!.filter((chosen) => chosen.office !== office);
    offices = others.length < offices!.length ? others : [...others, { office, name }];
  }
</script>

<fieldset>
  <legend>{legend}</legend>
  <div class="choices">
    <label><input type="radio" name={id} checked={offices === null} onchange={() => (offices = null)} /> {t.terms.allOffices}</label>
    <label><input type="radio" name={id} checked={offices !== null} onchange={() => (offices = [...initial])} /> {t.terms.someOffices}</label>
  </div>
  {#if offices}
    <div class="choices">
      {#each uniqueBy(choices, 'office') as choice, index (choice.office)}
        <label>
          <input type="checkbox" checked={isChosen(choice)} onchange={() => toggle(choice)} {@attach (input) => input.setCustomValidity(index === 0 && offices?.length === 0 ? t.terms.chooseOffice : '')} />
          {currentName(choice)}
        </label>
      {/each}
    </div>
  {/if}
</fieldset>
