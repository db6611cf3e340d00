// Job bodies: base64 in the API, and JSON, text or hexadecimal on the page.

const INDENT_DEPTH_MAX = 20;
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;
const CONTROL_CHARACTER = /[\0-\x08\x0e-\x1f]/;

/** @param {string} text */
export function encodeBody(text) {
  return btoa(
    Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''),
  );
}

/** @param {string} base64 */
export function decodeBody(base64) {
  const binary = atob(base64);
  return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i));
}

/**
 * Returns undefined for binary data.
 * @param {Uint8Array} data
 * @param {{cut?: boolean}} options A body that was cut may end inside a character.
 */
export function bodyText(data, { cut = false } = {}) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data, {
      stream: cut,
    });
    return CONTROL_CHARACTER.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** @param {string} text */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Indents JSON, and leaves other text alone. It changes only white space, because parsed values
 * would lose the digits of large numbers.
 * @param {string} text
 */
export function indentJson(text) {
  if (!isJson(text)) return text;
  let depth = 0;
  const newline = (step = 0) => `\n${'  '.repeat(Math.min((depth += step), INDENT_DEPTH_MAX))}`;
  return text.replace(JSON_TOKEN, (token) => {
    if (token === '{' || token === '[') return token + newline(1);
    if (token === '}' || token === ']') return newline(-1) + token;
    if (token === ',') return token + newline();
    return token === ':' ? ': ' : token.trim();
  });
}

/** @param {Uint8Array} data */
export function hex(data) {
  return Array.from(data, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}
