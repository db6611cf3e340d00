// An HTTP/2 proxy in front of a node, which a test can make respond by itself.

import { once } from 'node:events';
import { connect, constants, createServer } from 'node:http2';
import { createRequire } from 'node:module';

const load = createRequire(import.meta.url);
const { ErrorInfo } = load('../../dist/modules/generated/google/rpc/error_details.js');
const { Status } = load('../../dist/modules/generated/google/rpc/status.js');

/** The headers of an error from Holdfast itself. */
export function ownStatus(code, reason, message) {
  const value = ErrorInfo.encode({ domain: 'holdfast', reason }).finish();
  const details = [{ typeUrl: 'type.googleapis.com/google.rpc.ErrorInfo', value }];
  const bytes = Buffer.from(Status.encode({ code, message, details }).finish());
  return { 'grpc-status': code, 'grpc-status-details-bin': bytes.toString('base64') };
}

export const page = (status, body) => (stream) => {
  stream.respond({ ':status': status, 'content-type': 'text/html' });
  stream.resume().end(body);
};

export const bare =
  (code, text = '') =>
  (stream) => {
    const headers = {
      'content-type': 'application/grpc',
      'grpc-status': code,
      'grpc-message': text,
    };
    stream.respond(headers, { endStream: true });
  };

function forward(stream, request) {
  let trailers = {};
  request.on('error', () => stream.destroy());
  request.on('trailers', (received) => (trailers = received));
  request.on('response', (headers, flags) => {
    if (stream.closed || stream.destroyed) return;
    const endStream = Boolean(flags & constants.NGHTTP2_FLAG_END_STREAM);
    stream.respond(headers, { endStream, waitForTrailers: !endStream });
    if (!endStream) request.pipe(stream);
  });
  stream.on('wantTrailers', () => stream.sendTrailers(trailers));
  stream.on('close', () => request.destroy());
  stream.pipe(request);
}

/** `faultFor(method, session)` returns a function that responds to the call, or false to forward it. */
export async function startProxy(t, target, faultFor) {
  const upstream = connect(`http://${target}`);
  const sessions = [upstream];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {});
    const fault = faultFor(headers[':path'].split('/').at(-1), stream.session);
    if (fault) fault(stream);
    else forward(stream, upstream.request(headers));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  return `127.0.0.1:${server.address().port}`;
}
