<!-- A decorative icon. Its meaning must also be available as text. -->
<script module lang="ts">
  const circle = (x: number, y: number, radius: number) => `M${x - radius} ${y}a${radius} ${radius} 0 1 0 ${2 * radius} 0a${radius} ${radius} 0 1 0 ${-2 * radius} 0`;
  const PATHS = {
    bell: 'M4 17h16l-2-3v-4a6 6 0 0 0-12 0v4zM10 21h4',
    calendar: 'M4 6h16v14H4zM4 10h16M8 3v4M16 3v4',
    check: 'M5 13l4 4L19 7',
    clock: `${circle(12, 12, 9)}M12 7v5l3 2`,
    door: 'M6 21V3h12v18M3 21h18M14 12v1',
    flag: 'M5 21V4h14l-3 5 3 5H5',
    inbox: 'M3 13l3-8h12l3 8v6H3zM3 13h5l1 3h6l1-3h5',
    lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
    menu: 'M4 6h16M4 12h16M4 18h16',
    network: `${circle(12, 5, 2.5)}${circle(5, 18, 2.5)}${circle(19, 18, 2.5)}M10.8 7.2l-4.6 8.6M13.2 7.2l4.6 8.6M7.5 18h9`,
    people: `${circle(9, 8, 3.5)}M2 20a7 6 0 0 1 14 0M16 5a3.5 3.5 0 0 1 0 6M19 15a6 6 0 0 1 3 5`,
    pin: `M12 22L6.5 14a7 7 0 1 1 11 0z${circle(12, 9.5, 2)}`,
    plus: 'M12 5v14M5 12h14',
    policy: 'M5 3h10l4 4v14H5zM9 14l2 2 4-5',
    print: 'M7 8V3h10v5M7 17H3V8h18v9h-4M7 13h10v8H7z',
    repeat: 'M4 11V7h15M16 3l4 4-4 4M20 13v4H5M8 13l-4 4 4 4',
    search: `${circle(10, 10, 6.5)}M15 15l6 6`,
    text: 'M4 6h16M4 12h16M4 18h9',
    video: 'M3 6h12v12H3zM15 11l6-4v10l-6-4',
    warning: 'M12 3l10 18H2zM12 10v4M12 17.5v.1',
  };
  export type IconName = keyof typeof PATHS;
</script>

<script lang="ts">
  let { name }: { name: IconName } = $props();
</script>

<svg class="icon" data-icon={name} viewBox="0 0 24 24" aria-hidden="true"><path d={PATHS[name]} /></svg>
