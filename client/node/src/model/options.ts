// Checks the names in an object of options. A name that was surely meant to do something is an
// error: a misspelling, or an option of another library. Any other name only gets a warning,
// because programs pass objects that also hold their own settings.

import { tagOf, toObject } from './values';

/**
 * By option of another library, what to do instead. Keys hold several names.
 * @internal
 */
export type Hints = Readonly<Record<string, string>>;

const WARNINGS_MAX = 1_000;
const UNIT = /(in)?(ms|millis|milliseconds|secs?|seconds|minutes|hours|days)$/;
const warned = new Set<string>();

/** @internal */
export function warnOnce(message: string): void {
  if (warned.has(message) || warned.size >= WARNINGS_MAX) return;
  warned.add(message);
  console.warn(`holdfast: ${message}`);
}

/** Whether so many insertions, deletions, changes and swaps of letters turn `a` into `b`. */
function isWithin(edits: number, a: string, b: string): boolean {
  if (a === b) return true;
  if (edits === 0 || Math.abs(a.length - b.length) > edits) return false;
  let same = 0;
  while (a[same] === b[same]) same += 1;
  const after = (i: number, j: number): boolean =>
    isWithin(edits - 1, a.slice(same + i), b.slice(same + j));
  const swapped = a[same] === b[same + 1] && a[same + 1] === b[same];
  return after(1, 0) || after(0, 1) || after(1, 1) || (swapped && after(2, 2));
}

function plain(name: string): string {
  return name.toLowerCase().replace(/[-_ ]/g, '');
}

function hintFor(name: string, known: readonly string[], hints: Hints): string | undefined {
  const given = plain(name);
  for (const [names, hint] of Object.entries(hints)) {
    if (names.split(' ').some((other) => plain(other) === given)) return hint;
  }
  for (const edits of [0, 1, 2]) {
    const meant = known.find(
      (option) =>
        (edits < 2 || option.length >= 8) &&
        [given, given.replace(UNIT, '')].some((form) => isWithin(edits, form, plain(option))),
    );
    if (meant !== undefined) return `did you mean '${meant}'?`;
  }
  return undefined;
}

/**
 * The options of one call.
 * @internal
 */
export class OptionNames<T extends object> {
  constructor(
    private readonly owner: string,
    readonly known: readonly (keyof T & string)[],
    private readonly hints: Hints = {},
  ) {}

  /** Returns the known options that are set. Null and undefined mean "not set". */
  read(options: T | null | undefined): Partial<T> {
    const set: Partial<T> = {};
    // As from `urgent && { priority: 0 }`.
    if (!options) return set;
    for (const name of this.unknown(toObject(options, `the options of ${this.owner}`))) {
      const problem = `${this.owner} has no option '${name}'`;
      const warning = `${problem}, and ignores it`;
      // The search for a hint costs more than the rest of an enqueue.
      if (warned.has(warning)) continue;
      const hint = hintFor(name, this.known, this.hints);
      if (hint !== undefined) throw new TypeError(`${problem}: ${hint}`);
      warnOnce(warning);
    }
    for (const name of this.known) {
      const value = options[name] as T[typeof name] | null | undefined;
      if (value !== undefined && value !== null) set[name] = value;
    }
    return set;
  }

  /** For updates, where an ignored name or a null would look like a change that was made. */
  readStrictly(given: T | null | undefined): Partial<T> {
    const [unknown] = tagOf(given) === 'Object' ? this.unknown(given ?? {}) : [];
    const options = this.read(given);
    if (unknown !== undefined) throw new TypeError(`${this.owner} has no option '${unknown}'`);
    const empty = this.known.find((name) => given?.[name] === null);
    if (empty === undefined) return options;
    throw new TypeError(`${empty}: null is not a value; leave the option out to keep it`);
  }

  /** The names that are set and are not options. */
  unknown(options: object): string[] {
    return Object.keys(options).filter(
      (name) =>
        !(this.known as readonly string[]).includes(name) &&
        (options as Record<string, unknown>)[name] !== undefined,
    );
  }
}
