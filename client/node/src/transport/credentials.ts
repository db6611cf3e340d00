// How to prove who calls, and how to know who answers: TLS and a token.

import { isIP } from 'node:net';
import { type Endpoint, isLoopback, toText } from './endpoints';
import { OptionNames, warnOnce } from '../model/options';
import { optional, show, toFlag } from '../model/values';

export interface TlsOptions {
  /** Certificates to trust, in PEM; by default the system's and those that Node trusts. */
  ca?: Buffer | string;
  /** This client's certificate and key, in PEM, where servers ask for them. */
  cert?: Buffer | string;
  key?: Buffer | string;
  /** The name in the servers' certificates. By default the host of each endpoint. */
  serverName?: string;
  /**
   * The same, as `node:tls` spells it.
   * @internal
   */
  servername?: string;
}

export type Token = string | (() => string | Promise<string>);

const TLS_OPTIONS = new OptionNames<TlsOptions>('tls', [
  'ca',
  'cert',
  'key',
  'serverName',
  'servername',
]);

/** @internal */
export function toServerName(name: unknown): string {
  if (typeof name === 'string' && (isIP(name) || /^[\w.-]{1,253}$/.test(name))) return name;
  throw new TypeError(`tls.serverName must be a host without a port, not ${show(name)}`);
}

function toPem(text: Buffer | string | undefined, name: string): Buffer | undefined {
  if (text === undefined) return undefined;
  const pem = Buffer.from(typeof text === 'string' || ArrayBuffer.isView(text) ? text : '');
  if (pem.includes('-----BEGIN ')) return pem;
  throw new TypeError(`tls.${name} must be the contents of a PEM file`);
}

/**
 * Tokens often come from files, with a line break. gRPC's error would print the token.
 * @internal
 */
export function toHeader(token: unknown): string | undefined {
  if (typeof token !== 'string') {
    throw new TypeError(`token: got a value of type ${typeof token} instead of a string`);
  }
  const trimmed = token.trim();
  if (/[^ -~]/.test(trimmed)) throw new TypeError('the token must be one line of ASCII text');
  return trimmed === '' ? undefined : `Bearer ${trimmed}`;
}

/** @internal */
export class Credentials {
  /** Undefined: connections are not encrypted. */
  readonly tls: { ca?: Buffer; cert?: Buffer; key?: Buffer; serverName?: string } | undefined;
  /** The result of `authorization`, unless the token `changes`. */
  readonly fixed: string | undefined;

  constructor(
    tls: boolean | TlsOptions | undefined,
    private readonly token: Token | undefined,
  ) {
    if (token !== undefined && typeof token !== 'function') this.fixed = toHeader(token);
    // Keeps the secrets out of logs. Private fields would fail behind a Proxy.
    const hidden = { enumerable: false };
    Object.defineProperties(this, { token: hidden, fixed: hidden, tls: hidden });
    // An empty text comes from an environment variable that is not set.
    if ((tls as unknown) === '' && (this.changes || this.fixed !== undefined)) {
      throw new TypeError('tls: it is empty; pass true, or false to send the token in plain text');
    }
    if (tls === undefined || (tls as unknown) === '') return;
    if (typeof tls !== 'object' && !toFlag(tls, 'tls')) return;
    const { ca, cert, key, ...names } = TLS_OPTIONS.read(typeof tls === 'object' ? tls : {});
    if (!cert !== !key) throw new TypeError('tls.cert and tls.key must be given together');
    const serverName = optional(toServerName, names.serverName || names.servername || null, 'tls');
    this.tls = {
      ca: toPem(ca, 'ca'),
      cert: toPem(cert, 'cert'),
      key: toPem(key, 'key'),
      serverName,
    };
  }

  /** A token would go over connections that are not encrypted. */
  get exposesToken(): boolean {
    return this.tls === undefined && Boolean(this.token);
  }

  /** Logs one warning if a token would leave this machine in plain text. */
  warnIfExposed(endpoints: readonly Endpoint[]): void {
    const remote = this.exposesToken ? endpoints.filter((one) => !isLoopback(one)) : [];
    if (remote.length === 0) return;
    const names = remote.map(toText).join(', ');
    warnOnce(`the token goes to ${names} in plain text; set the client's option 'tls'`);
  }

  /** The token is asked for again and again. */
  get changes(): boolean {
    return typeof this.token === 'function';
  }

  /** The value of the header of this name; undefined: none. */
  async authorization(): Promise<string | undefined> {
    return typeof this.token === 'function' ? toHeader(await this.token()) : this.fixed;
  }
}
