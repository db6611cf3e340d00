// The options of a Client.

import type { Codec } from '../model/codec';
import type { TlsOptions, Token } from '../transport/credentials';
import type { Span } from '../model/duration';
import type { HoldfastEvent } from '../job/events';
import { CLIENT_HINTS } from '../model/foreign_options';
import { OptionNames } from '../model/options';
import type { OpenTelemetryApi } from '../job/tracing';

export interface ClientOptions {
  /** How long each call may take, including retries. By default 15 s. */
  timeout?: Span;
  /** `true`, or certificates. By default connections are not encrypted. */
  tls?: boolean | TlsOptions;
  /** Sent with each call as a bearer token. A function is called before each call. */
  token?: Token | undefined;
  /**
   * Whether to call the leader of a queue directly if the nodes name it. By default true. A client
   * with a token and without TLS never does.
   */
  followLeaders?: boolean;
  /** How many jobs may be unanswered before `enqueue` waits. By default 10,000. */
  maxBufferedJobs?: number;
  /** The same in bytes. By default 64 MiB. */
  maxBufferedBytes?: number;
  /** Encodes and decodes the data of jobs, such as `TypedJson`. By default plain JSON. */
  codec?: Codec;
  /** Adds attributes to each job, such as the context of a trace. */
  inject?: (attributes: Record<string, string>) => void;
  /**
   * The module `@opentelemetry/api`, which this package does not depend on. Jobs then carry their
   * trace, and workers continue it.
   */
  openTelemetry?: OpenTelemetryApi | undefined;
  /** By default problems are written to standard error. */
  onEvent?: (event: HoldfastEvent) => void;
  /**
   * `warn` writes each warning to standard error, once for each queue. With `error`, meant for tests
   * and scripts, such a call rejects with `WARNING_REJECTED` before it changes anything. By default
   * HOLDFAST_WARNINGS, or else `warn`.
   */
  warnings?: 'warn' | 'error' | undefined;
  /** The codes that are neither logged nor rejected. By default HOLDFAST_SILENCE_WARNINGS. */
  silenceWarnings?: readonly string[] | undefined;
  /** The codes of guards that must not reject a call. By default HOLDFAST_ACCEPT. */
  accept?: readonly string[] | undefined;
}

/** Other libraries' ways to ask for TLS, and the parts of `tls` outside their object. */
const ASKS_FOR_TLS =
  /^(secure|(use|enable)(tls|ssl)|(tls|ssl).+|(ca|cert)(file|path|cert)?|rootcerts)$/i;

function asksForTls(option: string, value: unknown): boolean {
  const name = option.replace(/[-_]/g, '');
  if (/^(insecure|plaintext)$/i.test(name))
    return [false, 'false', 0, '0'].some((no) => no === value);
  if (/^(protocol|scheme)$/i.test(name)) {
    return typeof value === 'string' && /^(https|grpcs|tls|ssl)\b/i.test(value);
  }
  if (/^(channel)?credentials$/i.test(name)) {
    // Those of gRPC, or certificates. Others may be the program's own settings.
    const credentials = Object(value) as { _isSecure?: () => boolean };
    return (
      credentials._isSecure?.() ?? Object.keys(credentials).some((key) => ASKS_FOR_TLS.test(key))
    );
  }
  return ASKS_FOR_TLS.test(name) && Boolean(value);
}

/**
 * An ignored option must not leave the connections unencrypted.
 * @internal
 */
export function checkTlsNames(options: ClientOptions | null | undefined): void {
  if (!options || options.tls || options.tls === false) return;
  for (const name of CLIENT_OPTIONS.unknown(options)) {
    if (!asksForTls(name, Reflect.get(options, name))) continue;
    throw new TypeError(`Client has no option '${name}': use 'tls', as true or { ca, cert, key }`);
  }
}

/** @internal */
export const CLIENT_OPTIONS = new OptionNames<ClientOptions>(
  'Client',
  [
    'timeout',
    'tls',
    'token',
    'followLeaders',
    'maxBufferedJobs',
    'maxBufferedBytes',
    'codec',
    'inject',
    'openTelemetry',
    'onEvent',
    'warnings',
    'silenceWarnings',
    'accept',
  ],
  CLIENT_HINTS,
);
