// Reads the variables of the holdfast command; see docs/cli.md. An empty one counts as unset.

import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ClientOptions } from './client_options';
import { type TlsOptions, type Token, toHeader, toServerName } from '../transport/credentials';
import { parseEndpoints } from '../transport/endpoints';
import { show, toFlag, toObject } from '../model/values';

export interface EnvironmentOptions extends ClientOptions {
  /** Replaces HOLDFAST_ENDPOINT. */
  endpoints?: string | string[] | undefined;
}

const FILE_BYTES_MAX = 4 << 20;
/** A token, or a PEM file as text or in base64. Docker's --env-file keeps quotes. */
const SECRET = /^\W*(Bearer +)?(hf_|eyJ|LS0t)|-----|\n/;

function text(name: string): string | undefined {
  return process.env[name]?.trim() || undefined;
}

/** Applies a check to a variable that is set. Its error gains the variable's name. */
function read<T>(name: string, check: (value: string) => T): T | undefined {
  const value = text(name);
  try {
    return value === undefined ? undefined : check(value);
  } catch (error) {
    throw new TypeError(`${name}: ${(error as Error).message}`);
  }
}

/** The size of a pipe or a device is unknown, so this reads up to one byte beyond the limit. */
function readBytes(path: string): Buffer {
  const file = openSync(path, 'r');
  try {
    const chunks = [];
    for (let size = 0; size <= FILE_BYTES_MAX;) {
      const chunk = Buffer.allocUnsafe(16 << 10);
      const count = readSync(file, chunk);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      size += count;
    }
    throw new Error('it is larger than 4 MiB');
  } finally {
    closeSync(file);
  }
}

/** Drops a byte order mark, blank lines and the spaces around each line. */
function readText(path: string): string {
  let bytes;
  try {
    bytes = readBytes(path);
  } catch (error) {
    if (SECRET.test(path))
      throw new Error('it takes the name of a readable file, not its contents');
    throw new Error(`could not read ${path}: ${(error as Error).message}`);
  }
  // Windows PowerShell writes UTF-16.
  const lines = bytes.toString(bytes[0] === 0xff ? 'utf16le' : 'utf8').split('\n');
  const contents = lines.flatMap((line) => line.trim() || []).join('\n');
  if (contents === '') throw new Error(`${path} is empty`);
  return contents;
}

function readPem(path: string): string {
  const pem = readText(path);
  if (!pem.includes('-----BEGIN ')) throw new Error(`${path} is not a PEM file`);
  return `${pem}\n`;
}

function checkToken(token: string): string {
  toHeader(token);
  return token;
}

/** A JWT is replaced before it expires. While its file is missing or empty, the last one stays. */
function tokenIn(path: string): Token {
  let token = checkToken(readText(path));
  if (!token.startsWith('eyJ') || !statSync(path).isFile()) return token;
  const absolute = resolve(path);
  return () => {
    try {
      token = checkToken(readText(absolute));
    } catch {
      // The file is being replaced.
    }
    return token;
  };
}

function toSwitch(value: string): boolean {
  if (/^(true|1|yes|on)$/i.test(value)) return true;
  if (/^(false|0|no|off)$/i.test(value)) return false;
  throw new Error(`${show(value)} is not true or false`);
}

function clientCertificate(): TlsOptions {
  if (!text('HOLDFAST_CERT') !== !text('HOLDFAST_KEY')) {
    throw new TypeError('HOLDFAST_CERT and HOLDFAST_KEY work only together');
  }
  return { cert: read('HOLDFAST_CERT', readPem), key: read('HOLDFAST_KEY', readPem) };
}

/** Like the command's flags, each part of `given` replaces only its own variable. */
function toTls(given: ClientOptions['tls'] | null | ''): ClientOptions['tls'] {
  const isSet = given !== undefined && given !== null && given !== '';
  if (isSet && typeof given !== 'object' && !toFlag(given, 'tls')) return false;
  const own = isSet && typeof given === 'object' ? toObject(given, 'tls') : {};
  const tls = {
    ...own,
    ...(own.cert || own.key ? {} : clientCertificate()),
    ca: own.ca ?? read('HOLDFAST_CA', readPem),
    serverName: own.serverName ?? own.servername ?? read('HOLDFAST_SERVER_NAME', toServerName),
  };
  const isOn = isSet || read('HOLDFAST_USE_TLS', toSwitch) || Object.values(tls).some(Boolean);
  return isOn ? tls : undefined;
}

/**
 * The arguments for a Client.
 * @internal
 */
export function readEnvironment(
  given: EnvironmentOptions | null | undefined,
): [string | string[] | undefined, ClientOptions] {
  const { endpoints, ...options } = toObject(given || {}, 'the options of fromEnvironment');
  const checkEndpoints = (value: string): string => (parseEndpoints(value), value);
  return [
    endpoints ?? read('HOLDFAST_ENDPOINT', checkEndpoints),
    {
      ...options,
      tls: toTls(options.tls),
      token:
        options.token ?? read('HOLDFAST_TOKEN_FILE', tokenIn) ?? read('HOLDFAST_TOKEN', checkToken),
    },
  ];
}
