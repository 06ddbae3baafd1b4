// What waits for this person, wherever they are in the page: the menu and the tab's title count it, and the browser tells,
// if it may.

import { untrack } from 'svelte';
import { readAllConflicts } from '../conflicts/list.svelte';
import { isCoveredBy } from '../conflicts/summary';
import type { ConflictPage, DutyList } from '../lib/answers';
import { directory } from '../lib/directory.svelte';
import { notices } from '../lib/notices.svelte';
import { reading, type Read } from '../lib/read.svelte';
import { href, route } from '../lib/route.svelte';
import { login } from '../lib/session.svelte';
import { uniqueBy } from '../lib/unique';
import { readMine } from './mine.svelte';
import { needOfDuty, withDatesJoined, type Need } from './needs';

const NOTIFY = 'fasti-notify';
/** Integrations fail and days pass without a change in the log. */
const REFRESH_MS = 30_000;

export class Waiting {
  #duties: Read<DutyList>;
  #others: Read<ConflictPage>;
  mine = readMine((reminder) => untrack(() => this.#remind(reminder)));

  /** To be made in a component, for as long as that is there. */
  constructor() {
    this.#duties = reading(() => login.isKnown && '/v1/duties', (list: DutyList) => list, () => true, REFRESH_MS);
    this.#others = readAllConflicts(() => login.isOperator && route.view === 'today');
    let known: Set<string> | null = null;
    $effect(() => {
      if ([this.#duties, ...(login.isUser ? [this.mine.agenda] : [])].some((it) => it.askedAt === 0) || (login.isUser && !directory.me)) return;
      const fresh = this.#all.filter((it) => known?.has(it.id) === false);
      known = new Set(this.#all.map((it) => it.id));
      untrack(() => {
        for (const told of notices.all) if (told.href && !told.isReminder && !this.#all.some((it) => it.text === told.text)) notices.dismiss(told);
        if (fresh[0]) this.#notify(fresh[0]);
      });
    });
  }

  isKnown = $derived.by(() => this.#duties.askedAt > 0 && (!login.isUser || this.mine.agenda.value !== undefined));

  isCut = $derived.by(() => this.mine.isCut || [this.#duties, this.#others].some((read) => read.value?.next !== undefined));

  problem = $derived.by(() => this.#duties.problem ?? this.mine.agenda.problem);

  #all: Need[] = $derived.by(() => {
    const duties = (this.#duties.value?.duties ?? []).map(needOfDuty);
    return [...duties.filter(({ conflict }) => !conflict || !isCoveredBy(conflict, duties)), ...this.mine.invitations];
  });
  needs = $derived(withDatesJoined(uniqueBy(this.#all, 'id')));

  /** For administrators, who can step in for a colleague. */
  others = $derived.by(() => {
    const conflicts = uniqueBy(this.#others.value?.conflicts ?? [], 'id')
      .filter((conflict, _, all) => !isCoveredBy(conflict, all))
      .filter(({ id }) => this.#duties.value?.duties.every((duty) => duty.id !== id));
    return withDatesJoined(conflicts.map((conflict) => ({ conflict })));
  });

  notifies = $state(localStorage.getItem(NOTIFY) === 'yes' && 'Notification' in window && Notification.permission === 'granted');

  async toggle() {
    const wanted = !this.notifies && 'Notification' in window && (await Notification.requestPermission()) === 'granted';
    this.notifies = wanted;
    localStorage.setItem(NOTIFY, wanted ? 'yes' : 'no');
  }

  #notify({ id, text }: Need) {
    if (!['today', 'policies', 'list', 'compliance'].includes(route.view)) notices.show({ text, href: href('today') });
    this.#notifyDesktop(id, text);
  }

  #remind({ id, text, href }: { id: string; text: string; href: string }) {
    notices.show({ text, href, isReminder: true });
    this.#notifyDesktop(id, text);
  }

  #notifyDesktop(id: string, text: string) {
    if (!this.notifies || document.visibilityState !== 'hidden') return;
    // Phones allow it to nobody but a service worker.
    const options = { tag: id, icon: '/assets/icon.svg' };
    try {
      new Notification(text, options).onclick = () => (focus(), route.go('today'));
    } catch {
      void navigator.serviceWorker?.ready.then((it) => it.showNotification(text, options));
    }
  }
}
