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

/**
 * Throws a RangeError for the first such number. REQUIRES: `text` is valid JSON.
 * @internal
 */
export function checkWholeNumbers(text: string): void {
  if (!LONG_NUMBER.test(text)) return;
  let inString = false;
  for (const [token] of text.matchAll(ESCAPE_QUOTE_OR_NUMBER)) {
    if (token === '"') inString = !inString;
    if (inString || !/^\d+$/.test(token) || !losesDigits(token)) continue;
    throw new RangeError(
      `the number ${token.slice(0, 40)} would lose digits in JavaScript; ` +
        'send it as a string, or use the codec TypedJson on both sides',
    );
  }
}
