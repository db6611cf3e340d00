// A subscriber's filter as lines of text, and back: "type=paid, refunded" or "type^=refund.".
// Any name or value can be written as a JSON string.

const WORD = String.raw`[\p{L}\p{N}_./:@+-]+`;
const QUOTED = String.raw`"(?:[^"\\\0-\x1f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"`;
// These characters suggest a syntax that filters lack. Taken literally, they would match no job.
const BARE = String.raw`[^\s,"'“”=*|][^,"“”=*|]*`;
const PLAIN = new RegExp(`^${WORD}$`, 'u');
const LINE = new RegExp(String.raw`^(${QUOTED}|${WORD})\s*(\^|=)?=(.*)$`, 'su');
const ITEM = new RegExp(String.raw`\s*(?:(${QUOTED})\s*|(${BARE}))(?:,|$)`, 'guy');

/** @param {string} text */
const quote = (text) => (PLAIN.test(text) ? text : JSON.stringify(text));

/**
 * @param {string} text
 * @returns {string}
 */
const unquote = (text) => (text.startsWith('"') ? JSON.parse(text) : text.trim());

/** @param {Api.AttributeMatch[]} match */
export function matchLines(match = []) {
  return match.flatMap(({ attribute, values, prefixes }) =>
    Object.entries({ '=': values, '^=': prefixes })
      .filter(([, items]) => items.length > 0)
      .map(([operator, items]) => quote(attribute) + operator + items.map(quote).join(', ')),
  );
}

/**
 * The inverse of `matchLines`. Lines with the same attribute are alternatives.
 * @param {string} text
 */
export function parseMatch(text) {
  /** @type {Map<string, Api.AttributeMatch>} */
  const conditions = new Map();
  for (const line of text.split(/\r?\n/).filter((each) => each.trim())) {
    const [, name, operator, list = ''] = LINE.exec(line.trim()) ?? [];
    const items = [...list.matchAll(ITEM)].map(([, quoted, bare]) => unquote(quoted ?? bare));
    if (items.length === 0 || list.replace(ITEM, '')) {
      throw new Error(
        `"${line}" is not a condition. Write type=paid, refunded for whole values, or type^=refund for a prefix. Put a value in double quotes if it is empty or contains , = * or |.`,
      );
    }
    const attribute = unquote(name);
    const condition = conditions.get(attribute) ?? { attribute, values: [], prefixes: [] };
    condition[operator === '^' ? 'prefixes' : 'values'].push(...items);
    conditions.set(attribute, condition);
  }
  return [...conditions.values()];
}
