// What waits for this person, wherever they are in the page: the menu and the tab's title count it, and the browser tells,
// if it may.

import { untrack } from 'svelte';
import { SvelteSet } from 'svelte/reactivity';
import { directory } from '../lib/directory.svelte';
import { forGood, notices } from '../lib/notices.svelte';
import { reading, type Read } from '../lib/read.svelte';
import { href, route } from '../lib/route.svelte';
import { login } from '../lib/session.svelte';
import { t } from '../lib/texts';
import type { Conflict, Policy } from '../lib/types';
import { failing, needOf, toSign, type Choice, type Need } from './needs';

const NOTIFY = 'fasti-notify';

/** Anybody may undo a change of what was approved, but it waits for those who approve. */
const isOurs = ({ kind, choices }: Conflict) => kind !== 'approval' || choices.some((it) => it.keep === 'approve' && it.may);

export class Waiting {
  #conflicts: Read<Conflict[]>;
  #policies: Read<Policy[]>;
  /** Ids of what is decided here, while that can still be taken back. */
  #decided = new SvelteSet<string>();
  #others: Read<Conflict[]>;

  /** To be made in a component, for as long as that is there. */
  constructor() {
    const isIn = () => login.isKnown;
    const conflicts = (it: { conflicts: Conflict[] }) => it.conflicts;
    this.#conflicts = reading(() => isIn() && '/v1/conflicts?to_decide=true', conflicts, () => true);
    this.#others = reading(() => isIn() && '/v1/conflicts?to_decide=false', conflicts, () => true);
    this.#policies = reading(() => isIn() && '/v1/policies?proposed=true', (it: { policies: Policy[] }) => it.policies);
    let known: Set<string> | null = null;
    $effect(() => {
      if ([this.#conflicts, this.#policies, directory.status].some((it) => it.askedAt === 0)) return;
      const fresh = this.#all.filter((it) => known?.has(it.id) === false);
      known = new Set(this.#all.map((it) => it.id));
      untrack(() => {
        for (const told of notices.all) if (told.href && !this.#all.some((it) => it.text === told.text)) notices.dismiss(told);
        if (fresh[0]) this.#notify(fresh[0]);
      });
    });
  }

  isKnown = $derived.by(() => this.#conflicts.value !== undefined && this.#policies.value !== undefined);

  problem = $derived.by(() => this.#conflicts.problem ?? this.#policies.problem);

  #all: Need[] = $derived.by(() => [
    ...(this.#conflicts.value ?? []).filter(isOurs).map(needOf),
    ...toSign(this.#policies.value ?? []),
    ...(login.isOperator && directory.status.value ? failing(directory.status.value) : []),
  ]);
  needs = $derived(this.#all.filter((it) => !this.#decided.has(it.id)));

  others: Conflict[] = $derived.by(() => [...(this.#conflicts.value ?? []).filter((it) => !isOurs(it)), ...(this.#others.value ?? [])]);

  /** A question that is decided can't be asked again, so the answer is held for a moment. */
  async decide({ id, title }: Need, { label, act, isHarmless }: Choice) {
    if (isHarmless) return act!().then(() => notices.tell(t.systems.tried(title)), notices.fail);
    this.#decided.add(id);
    await forGood(t.today.deciding(label), act!, t.today.decided);
    await this.#conflicts.fresh();
    this.#decided.delete(id);
  }

  notifies = $state(localStorage.getItem(NOTIFY) === 'yes' && 'Notification' in window && Notification.permission === 'granted');

  async toggle() {
    const wanted = !this.notifies && 'Notification' in window && (await Notification.requestPermission()) === 'granted';
    this.notifies = wanted;
    localStorage.setItem(NOTIFY, wanted ? 'yes' : 'no');
  }

  #notify({ id, text }: Need) {
    if (route.view !== 'today' && route.view !== 'policies') notices.show({ text, href: href('today') });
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
