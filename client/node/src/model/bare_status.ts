// Decides where a gRPC status without Holdfast's ErrorInfo comes from. Its code says nothing about
// that, because gRPC turns a proxy's HTTP 404 into UNIMPLEMENTED. So only known texts count as
// Holdfast's.

export const NOT_HOLDFAST = 'responded, but not as Holdfast';
export const NOT_GRPC = 'HTTP 200, but not gRPC';

/** A node's transport, or this client's, rejects the request itself. */
const FINAL = [
  /^This (node has no such method|method requires a node certificate)/,
  /^The (request is malformed, or|metadata has \d+ bytes|grpc-encoding must)/,
  // From --grpc-server=library.
  /Received message larger than max \(\d+ vs\. /,
  /^received (initial )?metadata size exceeds/,
  /^Attempted to send message with a size larger/,
];

/** A node's transport cannot serve the call now, or nothing has responded. */
const TEMPORARY = [
  /^(Too many connections\.|The node (is|ended) |The call ended |The rest of a message)/,
  /^(Deadline Exceeded|Cancelled on client|Call cancelled|Cancelling all calls)/,
  /^(No connection established|Name resolution failed|Connection dropped|Stream refused)/,
  /^(Failed to start HTTP|Request message serialization)/,
];

const NOT_HTTP2 = /error:.*(Protocol error|NGHTTP2_(PROTOCOL|FRAME_SIZE)_ERROR)/;
const TEXT_MAX = 120;

export function kindOfStatus(text: string): 'final' | 'temporary' | 'foreign' {
  if (FINAL.some((known) => known.test(text))) return 'final';
  if (NOT_HTTP2.test(text)) return 'foreign';
  return TEMPORARY.some((known) => known.test(text)) ? 'temporary' : 'foreign';
}

function summarize(code: string, text: string): string {
  const [, http] = /^Received HTTP status code (\d{3})$/.exec(text) ?? [];
  if (http !== undefined) return `HTTP ${http}`;
  if (text === NOT_GRPC) return text;
  if (NOT_HTTP2.test(text)) return 'not HTTP/2';
  return `gRPC ${code}${text && ': '}${text.slice(0, TEXT_MAX).replace(/[^ -~]+/g, ' ')}`;
}

/** The message for a foreign status. `code` is its name. */
export function describeForeign(endpoint: string, code: string, text: string): string {
  const advice = 'Check the address, and any proxy in front of it.';
  return `${endpoint} ${NOT_HOLDFAST} (${summarize(code, text)}). ${advice}`;
}
