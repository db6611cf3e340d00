// A channel to one node: keepalive, sizes and TLS.

import type { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { Client as Channel, credentials } from '@grpc/grpc-js';
import type { Credentials } from './credentials';
import { type Endpoint, toText } from './endpoints';
import { warnOnce } from '../model/options';
import { expectName } from './server_name';
import { mayFakeTimers } from './fake_timers';

const OPTIONS = {
  // The server allows one ping in 5 s. A silent node is found within 13 s.
  'grpc.keepalive_time_ms': 8_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.keepalive_permit_without_calls': 1,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.max_receive_message_length': 128 << 20,
  'grpc.max_send_message_length': 128 << 20,
  // This library repeats calls itself, with request ids.
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.use_local_subchannel_pool': 1,
};

export function openChannel(endpoint: Endpoint, { tls }: Credentials): Channel {
  if (process.versions.deno !== undefined) {
    warnOnce(
      'Deno is not supported in production: its HTTP/2 client can crash the process when a node ' +
        'shuts down; use Node.js or Bun',
    );
  }
  // A test that moves its fake clock would send a ping and let it time out in one step.
  const options = mayFakeTimers() ? { ...OPTIONS, 'grpc.keepalive_time_ms': -1 } : OPTIONS;
  const target = `dns:${toText(endpoint)}`;
  if (tls === undefined) return new Channel(target, credentials.createInsecure(), options);
  const { servername, checkServerIdentity } = expectName(tls.serverName ?? endpoint.host);
  const secure = credentials.createSsl(tls.ca, tls.key, tls.cert, { checkServerIdentity });
  const name = servername === endpoint.host ? {} : { 'grpc.ssl_target_name_override': servername };
  return new Channel(target, secure, { ...options, ...name });
}

/** By channel: how many users it has besides the first. */
const holds = new WeakMap<Channel, number>();

/** Keeps the channel open for a stream, because a proxy may drop all streams at our GOAWAY. */
export function holdChannel(channel: Channel, stream: EventEmitter): void {
  holds.set(channel, (holds.get(channel) ?? 0) + 1);
  stream.once('status', () => releaseChannel(channel));
}

/** The last user closes the channel. */
export function releaseChannel(channel: Channel): void {
  const others = holds.get(channel) ?? 0;
  if (others === 0) channel.close();
  else holds.set(channel, others - 1);
}

/** The TLS of a channel, for a connection without grpc-js. Throws if a file cannot be read. */
export function tlsLikeChannel(endpoint: Endpoint, { tls }: Credentials): ConnectionOptions {
  const { GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: roots, GRPC_SSL_CIPHER_SUITES: ciphers } = process.env;
  return {
    ...tls,
    ca: tls?.ca ?? (roots ? readFileSync(roots) : undefined),
    ciphers,
    ...expectName(tls?.serverName ?? endpoint.host),
    // Like the channel, it ignores NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    ALPNProtocols: ['h2'],
  };
}
