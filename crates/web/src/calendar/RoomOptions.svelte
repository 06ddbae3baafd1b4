<!-- The options of a room list, by office. A closed list shows no group, so the chosen room names its own office. -->
<script lang="ts">
  import { byOffice, roomLabel } from '../lib/rooms';
  import { t } from '../lib/texts';
  import type { Resource } from '../lib/types';
  import type { Truth } from './availability';

  let { rooms, chosen, truths = {} }: { rooms: Resource[]; chosen: string; truths?: Record<string, Truth> } = $props();
  const freeFirst = (a: Resource, b: Resource) => Number(truths[b.id]?.isFree ?? 0) - Number(truths[a.id]?.isFree ?? 0) || a.name.localeCompare(b.name);
</script>

<option value="">{t.event.noRoom}</option>
{#each byOffice(rooms.filter(({ id, retired }) => !retired || id === chosen)) as group (group.id)}
  <optgroup label={group.office}>
    {#each [...group.rooms].sort(freeFirst) as room (room.id)}
      <option value={room.id}>{room.id === chosen ? roomLabel(room) : [room.name, truths[room.id]?.text].filter(Boolean).join(' — ')}</option>
    {/each}
  </optgroup>
{/each}
