// An integer that a JavaScript number would round.

/** An integer beyond ±(2⁵³ − 1). Unlike a `bigint`, `JSON.stringify` accepts it, and writes all of its digits. */
export class LargeInteger {
  constructor(readonly value: bigint) {
    Object.freeze(this);
  }

  get [Symbol.toStringTag](): string {
    return 'LargeInteger';
  }

  /** Arithmetic with a number therefore throws, and never rounds. */
  valueOf(): bigint {
    return this.value;
  }

  toString(): string {
    return String(this.value);
  }

  /** A JSON number. A browser without `JSON.rawJSON` gets the digits as a string. */
  toJSON(): unknown {
    const { rawJSON = String } = JSON as { rawJSON?: (text: string) => unknown };
    return rawJSON(this.toString());
  }
}
