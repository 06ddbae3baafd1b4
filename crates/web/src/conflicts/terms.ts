// Lays several versions of a policy side by side: the terms in which they differ, from the day on which they do.

import { t } from '../lib/texts';
import { atWall } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { amendmentsOf, contentOn } from '../policies/amendments';
import { partsOf, type Part } from '../policies/text';
import { differingSentences, readersTime } from './results';

export interface Term {
  label: string;
  /** One for each version. A text is reduced to its differing sentences. */
  values: string[];
  isMarkdown: boolean;
}

/** A difference that continues through an amendment is listed once. */
export function differingTerms(versions: CalendarEvent[]): Term[] {
  const days = new Set(versions.flatMap(amendmentsOf).map(([day]) => day).sort());
  const terms: Term[] = [];
  let previous = new Map<string, string>();
  for (const day of ['', ...days]) {
    const contents = versions.map((version) => contentOn(version, day));
    const parts = contents.map((content) => new Map(partsOf(content).map((part) => [part.key, part])));
    const current = new Map<string, string>();
    for (const [key, { name }] of new Map(parts.flatMap((ofVersion) => [...ofVersion]))) {
      const whole = distinguish(parts.map((ofVersion) => ofVersion.get(key)));
      if (new Set(whole).size === 1) continue;
      const values = key === 'text' ? differingSentences(whole) : whole.map((value) => value || t.policies.unset);
      current.set(key, JSON.stringify(values));
      if (current.get(key) === previous.get(key)) continue;
      const withReadersTime = (value: string, side: number) => [value, ...readersTime(contents[side]!, day)].join('\n');
      terms.push({ label: day ? `${name} · ${t.timeline.from(atWall(day, true))}` : name, values: key === 'meeting' ? values.map(withReadersTime) : values, isMarkdown: key === 'text' });
    }
    previous = current;
  }
  return terms;
}

/** Different values that would read alike get their exact form too. */
function distinguish(parts: (Part | undefined)[]): string[] {
  return parts.map((part) => {
    if (!part) return '';
    const alike = parts.filter((other) => other?.value === part.value);
    if (alike.some((other) => other?.exact !== part.exact)) return `${part.value} (${part.exact ?? t.policies.unset})`;
    return alike[0]?.file?.href === part.file?.href ? part.value : t.documents.replaced(part.value);
  });
}
