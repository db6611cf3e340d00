// A channel to one node: keepalive, sizes and TLS.

import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { Client as Channel, credentials } from '@grpc/grpc-js';
import type { Credentials } from './credentials';
import { type Endpoint, toText } from './endpoints';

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
  const target = `dns:${toText(endpoint)}`;
  if (tls === undefined) return new Channel(target, credentials.createInsecure(), OPTIONS);
  const secure = credentials.createSsl(tls.ca, tls.key, tls.cert, {
    checkServerIdentity: (_name, certificate) => checkServerIdentity(endpoint.host, certificate),
  });
  // gRPC would send an address as the server's name, which TLS forbids. The certificate is still
  // checked against the address.
  const name = isIP(endpoint.host) ? { 'grpc.ssl_target_name_override': 'holdfast.invalid' } : {};
  return new Channel(target, secure, { ...OPTIONS, ...name });
}
