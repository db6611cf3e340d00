// Finds the whole numbers in a JSON text that JSON.parse rounds, such as 64-bit ids from Python.

/** Most texts fail this test, and need no scan. 2^53 has 16 digits. */
const LONG_NUMBER = /(?:^|[\s,:[-])\d{16}/;
const ESCAPE_QUOTE_OR_NUMBER = /\\.|"|\d[\d.eE+-]{15,}/g;

function losesDigits(digits: string): boolean {
  const number = Number(digits);
  if (number <= Number.MAX_SAFE_INTEGER) return false;
  if (number === Infinity) return true;
  // JavaScript writes a large double as the fewest digits that identify it, followed by zeros.
  const shortest = number.toExponential().replace(/\.|e.*/g, '');
  return shortest.padEnd(digits.length, '0') !== digits && BigInt(number) !== BigInt(digits);
}

/** The digits of each such number in valid JSON, by its rounded value without a sign. */
function findRounded(text: string): Map<number, string> {
  const rounded = new Map<number, string>();
  let inString = false;
  for (const [token] of text.matchAll(ESCAPE_QUOTE_OR_NUMBER)) {
    if (token === '"') inString = !inString;
    if (!inString && /^\d+$/.test(token) && losesDigits(token)) rounded.set(Number(token), token);
  }
  return rounded;
}

function rejectRounded(digits: string): never {
  throw new RangeError(
    `the number ${digits.slice(0, 40)} would lose digits in JavaScript; ` +
      'send it as a string, or use the codec TypedJson on both sides',
  );
}

/**
 * Returns `value`, which was parsed from `text`. Reading such a number in it throws a RangeError,
 * so a handler that needs only the other fields still works.
 * @internal
 */
export function guardWholeNumbers(value: unknown, text: string): unknown {
  if (!LONG_NUMBER.test(text)) return value;
  const rounded = findRounded(text);
  const root = { value };
  const open: object[] = rounded.size === 0 ? [] : [root];
  for (const parent of open) {
    for (const [key, child] of Object.entries(parent) as [string, unknown][]) {
      if (typeof child === 'object' && child && !ArrayBuffer.isView(child)) open.push(child);
      const digits = typeof child === 'number' ? rounded.get(Math.abs(child)) : undefined;
      if (digits === undefined) continue;
      Object.defineProperty(parent, key, {
        get: () => rejectRounded(digits),
        set: (other: unknown) =>
          Object.defineProperty(parent, key, { value: other, writable: true }),
      });
    }
  }
  return root.value;
}
