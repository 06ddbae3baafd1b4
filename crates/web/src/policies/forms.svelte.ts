// Loads the authors' forms.

import { notices } from '../lib/notices.svelte';
import { t } from '../lib/texts';

class Forms {
  loaded = $state.raw<typeof import('./authoring')>();
  load = () => import('./authoring').then((module) => (this.loaded = module), () => notices.fail(t.frame.loadFailed));
}

export const forms = new Forms();
