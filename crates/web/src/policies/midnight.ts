// A policy's days begin at midnight in the network's time zone. Between that midnight and the reader's, a date alone misleads.

import type { PolicySettings } from '../lib/answers';
import { reading } from '../lib/read.svelte';
import { atZoned, isDay, isKnownZone, localNow, momentIn } from '../lib/time';

/** Call in a component. The function gives a day's first moment, if the day has begun in only one of the two zones. */
export function readMidnight(isNeeded = () => true): (day: string) => string | undefined {
  const zone = reading(() => isNeeded() && '/v1/policy-settings', (settings: PolicySettings) => settings.time_zone);
  return (day) => {
    if (!zone.value || !isDay(day) || !isKnownZone(zone.value)) return undefined;

    const midnight = new Date(momentIn(zone.value, day));
    const hasBegun = midnight <= new Date();
    const seemsBegun = day <= localNow();
    return hasBegun === seemsBegun ? undefined : atZoned(midnight.toISOString());
  };
}
