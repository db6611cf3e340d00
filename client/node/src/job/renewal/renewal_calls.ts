// The connections of the renewal thread, one to each node, and its calls on them.

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  constants,
} from 'node:http2';
import { connector, destroy, onLoss } from '../../transport/dial';
import { type Endpoint, toText } from '../../transport/endpoints';
import { Patience } from '../../transport/patience';
import type { ThreadData } from './renewal_messages';
import { clearTimeout, performance, setTimeout } from '../../model/real_time';

const IDLE_MS = 30_000;
const DEADLINE_MS = 10_000;
const RESPONSE_BYTES_MAX = 4 << 20;

/** Nodes have the numbers of their endpoints, which wrap around. */
export class RenewalCalls {
  /** Learns only from responses, because a renewal stays open while the next node is tried. */
  readonly patience = new Patience();
  authorization: string | undefined;
  private readonly sessions = new Map<Endpoint, ClientHttp2Session>();

  constructor(private readonly data: ThreadData) {
    this.authorization = data.authorization;
  }

  open(node: number, method: string, headers = {}): ClientHttp2Stream {
    const { authorization } = this;
    return this.sessionOf(node).request({
      ':method': 'POST',
      ':authority': toText(this.endpointOf(node)),
      ':path': `/holdfast.v1.Holdfast/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
      ...(authorization === undefined ? {} : { authorization }),
    });
  }

  /** `done` gets the response, or undefined after any error. */
  call(node: number, method: string, request: Buffer, done: (response?: Buffer) => void): void {
    const sent = performance.now();
    const deadlineMs = Math.ceil(this.patience.limitMs(DEADLINE_MS));
    const session = this.sessionOf(node);
    const stream = this.open(node, method, { 'grpc-timeout': `${deadlineMs}m` });
    const cancel = (): void => stream.close(constants.NGHTTP2_CANCEL);
    const timer = setTimeout(cancel, deadlineMs);
    const chunks: Buffer[] = [];
    let bytes = 0;
    let status: IncomingHttpHeaders = {};
    stream.on('data', (chunk: Buffer) => {
      if ((bytes += chunk.length) > RESPONSE_BYTES_MAX) cancel();
      else chunks.push(chunk);
    });
    for (const event of ['response', 'trailers']) {
      stream.on(event, (headers: IncomingHttpHeaders) => (status = headers));
    }
    stream.on('error', () => undefined);
    stream.on('close', () => {
      clearTimeout(timer);
      const answered = status['grpc-status'] === '0' && bytes > 0;
      if (answered) this.patience.answered(performance.now() - sent);
      // This connection may lead to a proxy that has no route. Its other calls can still finish.
      else if (status['grpc-status-details-bin'] === undefined) session.close();
      done(answered ? Buffer.concat(chunks).subarray(5) : undefined);
    });
    stream.end(request);
  }

  private endpointOf(node: number): Endpoint {
    const { endpoints } = this.data;
    return endpoints[node % endpoints.length] as Endpoint;
  }

  private sessionOf(node: number): ClientHttp2Session {
    const endpoint = this.endpointOf(node);
    const old = this.sessions.get(endpoint);
    if (old !== undefined && !old.closed && !old.destroyed) return old;
    const { tls } = this.data;
    // A Buffer arrives in a thread as a plain Uint8Array.
    const [ca, cert, key] = [tls?.ca, tls?.cert, tls?.key].map((pem) => pem && Buffer.from(pem));
    const link = connector(endpoint, { tls: tls && { ...tls, ca, cert, key } })(endpoint.host);
    // Its requests report what went wrong.
    onLoss(link, () => destroy(link));
    link.session.setTimeout(IDLE_MS, () => destroy(link));
    this.sessions.set(endpoint, link.session);
    return link.session;
  }
}
