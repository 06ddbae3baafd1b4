<!-- Adding something that can be booked. -->
<script lang="ts">
  import { post } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { undoably } from '../lib/notices.svelte';
  import { t } from '../lib/texts';
  import { typed } from '../lib/typed.svelte';

  let { close }: { close: () => void } = $props();
  const id = $props.id();
  const EMPTY = { name: '', kind: 'room', capacity: 1 };
  const room = typed('room', EMPTY);

  async function add(event: SubmitEvent) {
    event.preventDefault();
    const wanted = { ...room.now, name: room.now.name.trim() };
    room.now = { ...EMPTY };
    close();
    const isAdded = await undoably(() => post('/v1/resources', wanted), t.rooms.added(wanted.name));
    if (!isAdded && room.now.name === '') room.now = wanted;
  }
</script>

<Dialog title={t.rooms.new} {close}>
  <form onsubmit={add}>
    <div class="fields">
      <label for="{id}-name">{t.rooms.name}</label>
      <!-- svelte-ignore a11y_autofocus -->
      <input id="{id}-name" bind:value={room.now.name} required autofocus autocomplete="off" />
      <label for="{id}-kind">{t.rooms.kind}</label>
      <select id="{id}-kind" bind:value={room.now.kind}>
        {#each ['room', 'person', 'vehicle'] as const as it (it)}<option value={it}>{t.rooms.kinds[it]}</option>{/each}
      </select>
      <label for="{id}-capacity">{t.rooms.capacity}</label>
      <input id="{id}-capacity" type="number" min="1" max="1000" bind:value={room.now.capacity} required />
    </div>
    <div class="buttons"><button type="submit" class="primary">{t.rooms.add}</button></div>
  </form>
</Dialog>
