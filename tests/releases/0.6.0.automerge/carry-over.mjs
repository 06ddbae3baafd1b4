// Moves unanswered edits from a replaced document to the node's new one. Runs in browsers and in Node.js 20.

import * as Automerge from '@automerge/automerge';

const NODE_ACTOR_PREFIX = 'fa57100d';
/** These terms say how to write the other edits of a policy. */
const DIRECTIVES = ['fasti:from', 'fasti:review'];

/**
 * @typedef {Record<string, unknown>} Terms
 * @typedef {{ policies: Record<string, { terms: Terms }> }} Calendar
 *
 * @typedef {object} Edit
 * @property {string} policy
 * @property {string[]} path The field's path in the terms.
 * @property {unknown} value The user's value. `null` clears the field.
 * @property {unknown[]} bases The value that the user saw, then the user's own earlier values.
 * @property {number} time Seconds since 1970.
 * @property {boolean} [isNew] Whether the user added the policy.
 * @property {Terms} [directives] The edit's `fasti:from` and `fasti:review`, if it has either.
 *
 * @typedef {Pick<Edit, 'policy' | 'path' | 'value' | 'directives'> & { reason: string }} ReturnedEdit
 */

/**
 * Repeats each unanswered edit whose field still has its base value, and returns the others for the user to decide.
 * Store the new document and the result before you delete the old document.
 *
 * @template {Calendar} T
 * @param {Automerge.Doc<T>} old
 * @param {import('@automerge/automerge-repo').DocHandle<T>} handle The new document.
 * @returns {ReturnedEdit[]}
 */
export function carryOver(old, handle) {
  return repeat(unansweredEdits(old), handle);
}

/**
 * The changes that no change of the node depends on, oldest first.
 *
 * @param {Automerge.Doc<Calendar>} doc
 */
export function unansweredChanges(doc) {
  const byNode = Automerge.getChangesMetaSince(doc, []).filter(({ actor }) => actor.startsWith(NODE_ACTOR_PREFIX));
  return Automerge.getChangesMetaSince(doc, byNode.map(({ hash }) => hash));
}

/**
 * The edits of terms in the unanswered changes. Successive edits of one field become one edit.
 *
 * @param {Automerge.Doc<Calendar>} doc
 * @returns {Edit[]}
 */
export function unansweredEdits(doc) {
  /** @type {Edit[]} */
  const edits = [];
  const added = new Set();
  for (const { deps, hash, time } of unansweredChanges(doc)) {
    const [before, after] = [deps, [hash]].map((heads) => plain(Automerge.view(doc, heads).policies));
    for (const policy of isMap(after) ? Object.keys(after) : []) {
      const [seen, terms] = [before, after].map((policies) => valueAt(policies, [policy, 'terms']));
      // Deleting a policy does not clear its terms: the node would refuse it.
      if (!isMap(terms)) continue;
      if (seen === null) added.add(policy);
      const given = DIRECTIVES.filter((name) => valueAt(terms, [name]) !== null);
      const directives = given.length ? Object.fromEntries(given.map((name) => [name, terms[name]])) : undefined;
      for (const { path, base, value } of differences(seen ?? {}, terms, [])) {
        if (DIRECTIVES.includes(path[0])) continue;
        const previous = edits.filter((edit) => edit.policy === policy && overlap(edit.path, path)).at(-1);
        if (previous && equal([previous.path, previous.value, previous.directives], [path, base, directives])) {
          Object.assign(previous, { value, time, bases: [...previous.bases, base] });
        } else {
          edits.push({ policy, path, value, bases: [base], time, isNew: added.has(policy), directives });
        }
      }
    }
  }
  return edits;
}

/**
 * Makes one change for each policy, with the time of its newest repeated edit. Returns the edits that it left out.
 *
 * @template {Calendar} T
 * @param {Edit[]} edits
 * @param {import('@automerge/automerge-repo').DocHandle<T>} handle
 * @returns {ReturnedEdit[]}
 */
export function repeat(edits, handle) {
  /** @type {ReturnedEdit[]} */
  const returned = [];
  for (const policy of new Set(edits.map((edit) => edit.policy))) {
    const terms = plain(valueAt(handle.doc().policies, [policy, 'terms']));
    /** @type {Edit[]} */
    const repeated = [];
    for (const edit of edits.filter((edit) => edit.policy === policy)) {
      const { path, value, directives } = edit;
      // The node may have written an edit whose answer was lost with the old document.
      if (!directives && equal(valueAt(terms, path), value)) continue;
      const reason = obstacle(edit, terms);
      if (reason) {
        returned.push({ policy, path, value, directives, reason });
      } else {
        write(terms, edit, plain);
        repeated.push(edit);
      }
    }
    if (repeated.length === 0) continue;
    const time = Math.max(...repeated.map((edit) => edit.time));
    // The document of a text URL has plain strings.
    const convert = typeof valueAt(handle.doc(), ['today']) === 'string' ? plain : scalars;
    handle.change((doc) => repeated.forEach((edit) => write(doc.policies[policy].terms, edit, convert)), { time });
  }
  return returned;
}

/**
 * A copy of a value, with ordinary strings.
 *
 * @param {unknown} value
 */
export function plain(value) {
  return mapLeaves(value, (leaf) => (Automerge.isImmutableString(leaf) ? String(leaf) : leaf));
}

/**
 * A copy of a value, with scalar strings. Automerge stores an ordinary string as one operation for each character.
 *
 * @param {unknown} value
 */
export function scalars(value) {
  return mapLeaves(value, (leaf) => (typeof leaf === 'string' ? new Automerge.ImmutableString(leaf) : leaf));
}

/** @type {(edit: Edit, terms: unknown) => string | undefined} */
function obstacle({ path, bases, isNew, directives }, terms) {
  // A missing policy may have been erased, so only the user may create it again.
  if (isNew) return 'the policy is new';
  if (!isMap(terms)) return 'the policy no longer exists';
  // Today's terms do not show whether the node already has an amendment or a proposal.
  if (directives) return 'the edit is dated or proposed';
  const isUnchanged = isMap(valueAt(terms, path.slice(0, -1))) && bases.some((base) => equal(base, valueAt(terms, path)));
  return isUnchanged ? undefined : 'the field has changed';
}

/** @type {(terms: unknown, edit: Edit, convert: (value: unknown) => unknown) => void} */
function write(terms, { path, value }, convert) {
  const parent = /** @type {Terms} */ (path.slice(0, -1).reduce((map, key) => /** @type {Terms} */ (map)[key], terms));
  const key = path[path.length - 1];
  if (value === null) delete parent[key];
  else parent[key] = convert(value);
}

/** @type {(base: unknown, value: unknown, path: string[]) => { path: string[], base: unknown, value: unknown }[]} */
function differences(base, value, path) {
  if (!isMap(base) || !isMap(value)) return equal(base, value) ? [] : [{ path, base, value }];
  const keys = Object.keys({ ...base, ...value });
  return keys.flatMap((key) => differences(valueAt(base, [key]), valueAt(value, [key]), [...path, key]));
}

/** @type {(a: unknown, b: unknown) => boolean} */
function equal(a, b) {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, at) => equal(item, b[at]));
  if (isMap(a) && isMap(b)) return differences(a, b, []).length === 0;
  return Object.is(a, b);
}

/** @type {(a: string[], b: string[]) => boolean} */
function overlap(a, b) {
  return a.slice(0, b.length).every((key, at) => key === b[at]);
}

/** @type {(root: unknown, path: string[]) => unknown} */
function valueAt(root, path) {
  return path.reduce((map, key) => (isMap(map) && Object.hasOwn(map, key) ? map[key] : null), root);
}

/** @type {(value: unknown, convert: (leaf: unknown) => unknown) => unknown} */
function mapLeaves(value, convert) {
  if (Array.isArray(value)) return value.map((item) => mapLeaves(item, convert));
  if (!isMap(value)) return convert(value);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapLeaves(item, convert)]));
}

/**
 * @param {unknown} value
 * @returns {value is Terms}
 */
function isMap(value) {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
