// Adds the machine's certificate authorities to those that Node trusts, which are usually built in.

import { readFileSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type SecureContext, rootCertificates } from 'node:tls';

/** The first one that has certificates counts. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const FOLDER = '/etc/ssl/certs';
/** OpenSSL trusts a file in a folder only under the hash of its subject. */
const HASHED = /^[\da-f]{8}\.\d+$/;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

let added: string[] | undefined;

/** Most of the paths are missing on any one machine, and a sandbox may forbid them all. */
function orNone(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}

function inFile(path = ''): string[] {
  return orNone(() => readFileSync(path, 'latin1').match(CERTIFICATE) ?? []);
}

function inFolder(path: string): string[] {
  const names = orNone(() => readdirSync(path)).filter((name) => HASHED.test(name));
  return names.flatMap((name) => inFile(join(path, name)));
}

/** Leaves out the built-in ones, because parsing them again would take longer than a handshake. */
function readRoots(): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR = '', NODE_EXTRA_CA_CERTS } = process.env;
  const bundle = BUNDLES.map((path) => inFile(path)).find((found) => found.length > 0) ?? [];
  const folders = [FOLDER, ...SSL_CERT_DIR.split(delimiter)];
  const all = [...bundle, ...inFile(SSL_CERT_FILE), ...folders.flatMap(inFolder)];
  const keyOf = (pem: string): string => pem.replace(/\s/g, '');
  const byKey = new Map(all.map((pem) => [keyOf(pem), pem]));
  for (const pem of rootCertificates) byKey.delete(keyOf(pem));
  // Node 20 and earlier drop the extra ones from a context that gets any other.
  return byKey.size === 0 ? [] : [...byKey.values(), ...inFile(NODE_EXTRA_CA_CERTS)];
}

/**
 * Reads the files once, as Node does. The option `ca` would replace Node's authorities, and no
 * function of Node 20 lists those that a flag such as --use-openssl-ca has chosen.
 */
export function trustSystemRoots({ context }: SecureContext): void {
  const native = context as { addCACert?(pem: string): void } | undefined;
  for (const pem of (added ??= readRoots())) native?.addCACert?.(pem);
}
