// Adds the style sheets that the policy views share with the authors' forms, so that the first load does without them.

import conflicts from '../conflicts/conflict.css?inline';
import { adoptStyles } from '../lib/Lazy.svelte';
import documents from './document.css?inline';

adoptStyles(conflicts + documents);
