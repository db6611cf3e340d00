// Numbers and durations as text, and back.

const NUMBER = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });
/** @type {Record<string, number>} */
const UNIT_SECONDS = { d: 86_400, h: 3_600, m: 60, s: 1, ms: 0.001 };

/** @param {number | string} value The API sends 64-bit integers as strings. */
export function number(value = 0) {
  return NUMBER.format(Number(value) < 100 ? Number(value) : Math.round(Number(value)));
}

/**
 * "1 job", "1,204 jobs".
 * @param {number | string} count
 * @param {string} noun
 */
export function plural(count, noun, nouns = `${noun}s`) {
  return `${number(count)} ${Number(count) === 1 ? noun : nouns}`;
}

/** @param {number | string} count */
export function bytes(count = 0) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
  const power = Math.floor(Math.log2(Math.max(1, Number(count))) / 10);
  return `${number(Number(count) / 1024 ** power)} ${units[power]}`;
}

/** The seconds in one of the API's durations, such as "1.5s". */
export function seconds(duration = '0s') {
  return parseFloat(duration);
}

/**
 * Seconds in their two largest units: "3h 5m".
 * @param {number} total
 */
export function span(total) {
  if (total > 0 && total < 1) return `${number(total * 1000)}ms`;
  const units = Object.entries(UNIT_SECONDS).filter(([, size]) => size >= 1 && size <= total);
  let rest = total;
  const parts = units.slice(0, 2).flatMap(([unit, size]) => {
    const count = Math.floor(rest / size);
    rest %= size;
    return count > 0 ? [`${count}${unit}`] : [];
  });
  return parts.join(' ') || '0s';
}

/**
 * Like `span`, with tenths of a second below a minute.
 * @param {number} total
 */
export function fineSpan(total) {
  return total >= 1 && total < 60 ? `${number(total)}s` : span(total);
}

/**
 * One of the API's durations without rounding, as parseDuration reads it. Empty for 0.
 * @param {string} [duration]
 */
export function exactSpan(duration) {
  const total = seconds(duration);
  const [unit, size] = Object.entries(UNIT_SECONDS).find(
    ([, size]) => size >= 1 && total % size === 0,
  ) ?? ['s', 1];
  return total === 0 ? '' : `${total / size}${unit}`;
}

/**
 * Turns "1h 30m" into the API's "5400s", and empty text into undefined.
 * @param {string} text
 */
export function parseDuration(text) {
  if (text.trim() === '') return undefined;
  let total = 0;
  const rest = text.toLowerCase().replace(/(\d+(?:\.\d+)?)\s*(ms|[smhd])/g, (_, count, unit) => {
    total += Number(count) * UNIT_SECONDS[unit];
    return '';
  });
  if (rest.trim()) throw new Error(`"${text}" is not a duration. Write it like 30s, 5m or 1h 30m.`);
  return `${Number(total.toFixed(6))}s`;
}

/**
 * Turns "10,000" into "10000", and empty text into "0".
 * @param {string} text
 */
export function parseCount(text) {
  const digits = text.trim().replace(/[, _](?=\d{3}(\D|$))/g, '');
  if (!/^\d*$/.test(digits)) throw new Error(`"${text}" is not a whole number.`);
  return digits || '0';
}

/**
 * An enum value without the two words of its type: JOB_STATE_READY becomes "ready".
 * @param {string} value
 */
export function words(value) {
  return value.split('_').slice(2).join(' ').toLowerCase();
}

/** @param {string} text */
export function capitalize(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * @param {string} text
 * @param {number} length
 */
export function shorten(text, length) {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** @param {string} char */
function codePoint(char) {
  return `[U+${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}]`;
}

/**
 * Spells out the invisible characters that change the direction of text: "a[U+202E]b".
 * @param {string} text
 */
export function visibleText(text) {
  return text.replace(/\p{Bidi_Control}/gu, codePoint);
}

/**
 * Also spells out the characters that would hide a difference between two names.
 * @param {string} name
 */
export function visibleName(name) {
  return visibleText(name.replace(/[\p{Cc}\p{Zl}\p{Zp}\u200b\u2060\ufeff]|^\s|\s$/gu, codePoint));
}

/** @param {{type: string, message: string}} [error] */
export function errorText(error) {
  // A failed push has the type "HTTP 500" and the message "HTTP 500 from NAME: ...".
  if (error?.message.startsWith(`${error.type} from `)) return error.message;
  if (error?.message.startsWith(`${error.type} to `)) return error.message;
  return [error?.type, error?.message].filter(Boolean).join(': ');
}

/**
 * Separates a failure's stack from the progress and the log that `job.log` appends to it.
 * @param {string} text
 * @returns {{stack: string, progress?: string, log?: string}}
 */
export function splitStack(text) {
  const found = /(?:^\n?|\n\n)(?:Last progress: (.{0,256}?)\n)?Log:(?:\n|$)/s.exec(text);
  if (!found) return { stack: text };
  const log = text.slice(found.index + found[0].length);
  return { stack: text.slice(0, found.index), progress: found[1], log };
}

/**
 * Trims a typed name. An untouched field keeps its value, because a real name may have such spaces.
 * @param {string} text
 * @param {string} [shown] The field's initial value.
 */
export function typedName(text, shown) {
  return text === shown ? text : text.trim();
}

/**
 * A `holdfast` command that is safe to paste into a POSIX shell.
 * @param {string[]} args
 */
export function commandLine(args) {
  const quoted = args.map((arg) =>
    /^[\w./:=+-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`,
  );
  return ['holdfast', ...quoted].join(' ');
}

/**
 * "100/s" or "5/10m". Empty without a limit.
 * @param {Api.RateLimit} [limit]
 */
export function rate(limit) {
  if (!limit?.jobs) return '';
  return `${limit.jobs}/${exactSpan(limit.period).replace(/^1(?=[a-z])/, '') || 's'}`;
}

/**
 * The inverse of `rate`.
 * @param {string} text
 */
export function parseRate(text) {
  if (text.trim() === '') return undefined;
  const [, jobs, count, unit] = /^(\d[\d, ]*)\/\s*([\d.]*)\s*([smhd])$/i.exec(text.trim()) ?? [];
  if (!jobs) throw new Error(`"${text}" is not a rate. Write it like 100/s, 500/h or 5/10m.`);
  return { jobs: Number(parseCount(jobs)), period: parseDuration(`${count || 1}${unit}`) };
}
