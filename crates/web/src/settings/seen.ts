// Makes a form's save conditional on the old values of the fields that it changes.

import { Problem } from '../lib/api';
import { contested, isObject, isSame, patched } from '../lib/patch';
import type { JsonObject } from '../lib/types';
import { t } from './texts';

/** The values that an object has in the places that a patch names. Null stands for an absent one. */
function valuesAt(object: unknown, patch: JsonObject): JsonObject {
  const valueOf = (name: string) => (isObject(object) ? object[name] : null) ?? null;
  return Object.fromEntries(Object.entries(patch).map(([name, part]) => [name, isObject(part) ? valuesAt(valueOf(name), part) : valueOf(name)]));
}

function inWords(value: unknown): string {
  if (typeof value === 'boolean') return value ? t.editing.on : t.editing.off;
  const text = Array.isArray(value) ? value.join(', ') : String(value ?? '');
  return text || t.event.nothing;
}

/** What a form's user has seen of a user, an office or an integration. */
export class SeenFields<T extends object> {
  constructor(
    /** At first those that the form began with. They take in each change of which the user has been told. */
    public values: T,
    /** Undefined if the subject is gone. */
    private readonly read: () => Promise<T | undefined>,
    /** Names a value as the form does. Undefined leaves it as it is. */
    private readonly nameOf: (value: string) => string | undefined = () => undefined,
  ) {}

  /**
   * `wanted` has the new values, and `send` adds its argument to the request as `seen`. If a colleague has given one of those fields
   * another value, this throws an error that names it. The next save then replaces that value.
   */
  async save<R>(wanted: JsonObject, send: (seen: JsonObject) => Promise<R>): Promise<R> {
    for (;;) {
      const seen = valuesAt(this.values, wanted);
      try {
        return await send(seen);
      } catch (error) {
        if (!(error instanceof Problem && error.isStale)) throw error;
      }

      const subject = await this.read();
      const current = valuesAt(subject, wanted);
      if (!subject || isSame(current, seen)) throw new Error(t.policies.stale);
      this.values = patched(this.values, current) as T;

      // Nothing is contested if an earlier attempt arrived, and only its response was lost.
      const theirs = contested(seen, current, wanted);
      if (theirs.length > 0) throw new Error(t.editing.overtaken(theirs.map((value) => inWords(this.#named(value))).join('; ')));
    }
  }

  #named(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#named(item));
    return typeof value === 'string' ? (this.nameOf(value) ?? value) : value;
  }
}
