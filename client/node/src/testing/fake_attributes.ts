// How the server stores typed attributes, and its rules for labels.

import { between } from '../model/field_checks';
import type { Job, JobSpec, TypedAttribute } from '../generated/holdfast/v1/job';

type Pairs = Record<string, string>;

export function plainBytes(pairs: Pairs = {}): number {
  return Buffer.byteLength(Object.entries(pairs).flat().join(''));
}

/** Text of the type `String` is a plain attribute if it fits. */
export function attributeFields(spec: JobSpec): Pick<Job, 'attributes' | 'typedAttributes'> {
  const attributes = { ...spec.attributes };
  const typedAttributes: TypedAttribute[] = [];
  for (const { name = '', type, value = Buffer.alloc(0) } of spec.typedAttributes ?? []) {
    const keyBytes = Buffer.byteLength(name);
    const fits = keyBytes <= 255 && plainBytes(attributes) + keyBytes + value.length <= 16 << 10;
    if (type === 'String' && fits && Buffer.from(value.toString()).equals(value)) {
      attributes[name] = value.toString();
    } else {
      typedAttributes.push({ name, type, value: Buffer.from(value) });
    }
  }
  return { attributes, typedAttributes };
}

export function hasAttribute(spec: JobSpec, name: string, text: string): boolean {
  const typed = spec.typedAttributes?.find((one) => one.name === name);
  return typed?.value?.equals(Buffer.from(text)) ?? spec.attributes?.[name] === text;
}

export function checkLabels(field: string, labels: Pairs): void {
  between(field, Object.keys(labels).length, 0, 100, ' pairs');
  for (const [key, value] of Object.entries(labels)) {
    between(field, Buffer.byteLength(key), 1, 512, ' bytes in a key');
    between(field, Buffer.byteLength(value), 0, 4096, ' bytes in a value');
  }
  between(field, plainBytes(labels), 0, 96 << 10, ' bytes');
}

/** An update without any reserved label keeps the stored ones. */
export function withReservedLabels(wanted: Pairs = {}, stored: Pairs = {}): Pairs {
  const isReserved = ([key]: [string, string]): boolean => key.startsWith('holdfast:');
  if (Object.entries(wanted).some(isReserved)) return wanted;
  return { ...wanted, ...Object.fromEntries(Object.entries(stored).filter(isReserved)) };
}
