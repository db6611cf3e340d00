// Numbers in options, checked when they are given.

/** @internal */
export function wholeNumber(value: number, name: string, min: number, max: number): number {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  throw new TypeError(`${name}: ${value} is not a whole number from ${min} to ${max}`);
}

/**
 * A count as the wire has it. Refuses what a number cannot hold exactly.
 * @internal
 */
export function toUint64(count: number, name: string): bigint {
  return BigInt(wholeNumber(count, name, 0, Number.MAX_SAFE_INTEGER));
}

/**
 * The number for the name that an option has. Undefined stays undefined.
 * @internal
 */
export function oneOf<T>(
  value: string | undefined,
  name: string,
  choices: Readonly<Record<string, T>>,
): T | undefined {
  if (value === undefined) return undefined;
  if (Object.hasOwn(choices, value)) return choices[value];
  throw new TypeError(`${name}: '${value}' is not one of ${Object.keys(choices).join(', ')}`);
}
