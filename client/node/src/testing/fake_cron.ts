// Checks a cron expression by the server's rules, for the fake. It computes no ticks.

interface Field {
  name: string;
  min: number;
  max: number;
  /** Of the values from `min` on. */
  words?: string[];
}

const MONTHS =
  'january february march april may june july august september october november december';
const WEEKDAYS = 'sunday monday tuesday wednesday thursday friday saturday';
const FIELDS: readonly Field[] = [
  { name: 'second', min: 0, max: 59 },
  { name: 'minute', min: 0, max: 59 },
  { name: 'hour', min: 0, max: 23 },
  { name: 'day of month', min: 1, max: 31 },
  { name: 'month', min: 1, max: 12, words: MONTHS.split(' ') },
  { name: 'weekday', min: 0, max: 7, words: WEEKDAYS.split(' ') },
];
const SHORTCUT = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$/;
const DAYS_OF_MONTH = [0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
const ZONE_PREFIX = /^\s*(?:cron_)?tz\s*=\s*(["']?)([a-z]\S*?)\1\s+/i;
const BYTES_MAX = 512;

/** The zone of a `CRON_TZ=` prefix. */
export function cronZone(cron: string): string | undefined {
  return ZONE_PREFIX.exec(cron)?.[2];
}

/** Replaces an item that has L, W or # by its weekday, or by the shortest month that has it. */
function plainItem(item: string, { name }: Field): string {
  if (name === 'weekday') return item.replace(/^(\w+)(?:l|#0*[1-5])$|^l(\w+)$/, '$1$2');
  if (name !== 'day of month') return item;
  const fromEnd = /^l(?:-(0*[1-9]\d*))?w?$/.exec(item);
  return fromEnd ? String(Number(fromEnd[1] ?? 0) + 1) : item.replace(/^(\d+)(?:w|-l)$/, '$1');
}

/** NaN if the text is no value of the field. */
function valueOf(text: string, { min, max, words = [] }: Field): number {
  const index = words.findIndex((word) => text === word || text === word.slice(0, 3));
  const value = index >= 0 ? min + index : /^\d+$/.test(text) ? Number(text) : NaN;
  return value >= min && value <= max ? value : NaN;
}

/** The values of `*`, `5` or `1-5`, each with an optional `/STEP`. None if the item is invalid. */
function valuesOf(item: string, field: Field): number[] {
  const match = /^(?:[*?]|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item);
  if (match === null) return [];
  const [, from, to, stepText] = match;
  const step = Number(stepText ?? 1);
  const count = field.max - field.min + 1;
  if (step < 1 || step > count) return [];
  const first = from === undefined ? field.min : valueOf(from, field);
  let last = from === undefined || stepText !== undefined ? field.max : first;
  if (to !== undefined) last = valueOf(to, field);
  if (last < first) last += count;
  const values: number[] = [];
  for (let value = first; value <= last; value += step) {
    values.push(field.min + ((value - field.min) % count));
  }
  return values;
}

/** Why the server refuses the expression; undefined: it is valid. */
export function cronProblem(cron: string): string | undefined {
  if (Buffer.byteLength(cron) > BYTES_MAX) return `has more than ${BYTES_MAX} bytes`;
  const text = cron.replace(ZONE_PREFIX, '').trim().toLowerCase();
  if (SHORTCUT.test(text)) return undefined;
  const texts = text.split(/[ \t]+/);
  const isLikeAws = texts.length === FIELDS.length && [texts[2], texts[4]].includes('?');
  if (isLikeAws && cronProblem(texts.slice(0, 5).join(' ').replace(/\?/g, '*')) === undefined) {
    return 'looks like a line from AWS, but six fields start with the second';
  }
  if (texts.length === FIELDS.length - 1) texts.unshift('0');
  if (texts.length !== FIELDS.length) return 'needs 5 or 6 fields, or a shortcut such as @daily';
  const values: number[][] = [];
  for (const [i, field] of FIELDS.entries()) {
    const items = (texts[i] ?? '')
      .split(',')
      .map((item) => valuesOf(plainItem(item, field), field));
    if (items.some((item) => item.length === 0))
      return `has '${texts[i] ?? ''}' as the ${field.name}`;
    values.push(items.flat());
  }
  if (texts[3] === '?' && /[1-7][l#]|l0*[1-7]/.test(texts[5] ?? '')) {
    return `has '${texts[5] ?? ''}' as the weekday: dialects count differently, so use a name`;
  }
  const [, , , days = [], months = []] = values;
  const needsDay = [texts[3], texts[5]].some((field) => /^[*?]/.test(field ?? ''));
  const hasDay = months.some((month) => Math.min(...days) <= (DAYS_OF_MONTH[month] ?? 0));
  return needsDay && !hasDay ? 'never ticks: its months have no such day' : undefined;
}
