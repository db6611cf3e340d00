// Writes api.d.ts from docs/openapi.json, so that tsc checks each call against the public API.

import { readFileSync, writeFileSync } from 'node:fs';

/**
 * @typedef {object} Schema
 * @property {string} [$ref]
 * @property {string} [type]
 * @property {string} [format]
 * @property {string} [pattern]
 * @property {string[]} [enum]
 * @property {Schema} [items]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema} [additionalProperties]
 */

const { paths, components } = JSON.parse(readFileSync('../../docs/openapi.json', 'utf8'));

/**
 * Responses leave out messages that are not set, including times and durations.
 * @param {Schema} field
 */
function isMessage({ $ref, format, pattern }) {
  return $ref
    ? !components.schemas[$ref.replace(/.*\//, '')].enum
    : format === 'date-time' || Boolean(pattern);
}

/** @param {string} name */
const shortName = (name) => name.replace(/.*[./]/, '');

/**
 * @param {Schema} schema
 * @returns {string}
 */
function typeOf(schema) {
  if (schema.$ref) return shortName(schema.$ref);
  if (schema.enum) return schema.enum.map((value) => `'${value}'`).join(' | ');
  if (schema.items) return `${typeOf(schema.items)}[]`;
  if (schema.properties) {
    // The console sends and gets bodies only as base64.
    const fields = Object.entries(schema.properties)
      .filter(([, field]) => !('x-body-form' in field))
      .map(([name, field]) => `'${name}'${isMessage(field) ? '?' : ''}: ${typeOf(field)}`);
    return `{ ${fields.join('; ')} }`;
  }
  if (schema.additionalProperties) return `Record<string, ${typeOf(schema.additionalProperties)}>`;
  return schema.type === 'integer' ? 'number' : String(schema.type);
}

const types = Object.entries(components.schemas).map(
  ([name, schema]) => `type ${shortName(name)} = ${typeOf(schema)};`,
);
const methods = Object.entries(paths).map(([path, { post }]) => {
  const [request, response] = [post.requestBody, post.responses[200]].map(({ content }) =>
    typeOf(content['application/json'].schema),
  );
  return `'${path.replace('/v1/', '')}': { request: ${request}; response: ${response} };`;
});
const request = 'type Request<T> = T extends object ? { [K in keyof T]?: Request<T[K]> } : T;';
writeFileSync(
  'api.d.ts',
  ['declare namespace Api {', request, ...types, 'interface Methods {', ...methods, '}}'].join(
    '\n',
  ),
);
