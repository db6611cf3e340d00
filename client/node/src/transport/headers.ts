// The headers of a gRPC request, and the status in those of its response.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { VERSION } from '../generated/version';
import { NOT_GRPC } from '../model/bare_status';
import { StatusCode } from '../model/status_code';

export interface Metadata {
  authorization: string | undefined;
  /** Asks for this queue's hint in the response. */
  queue?: string | undefined;
  /** The codes of the warnings that fail the call. */
  rejected?: string | undefined;
  /** The codes of the guards that must not fail it. */
  accepted?: string | undefined;
  /** Whole milliseconds. Only the server watches this deadline. */
  deadlineMs?: number;
}

/** model/bare_status.ts sorts the endings without trailers by their `details`. */
export interface Ending {
  code: StatusCode;
  details: string;
  trailers?: IncomingHttpHeaders;
}

const USER_AGENT = `holdfast-node/${VERSION}`;
/** As gRPC's specification maps them. */
const BY_HTTP_STATUS: Readonly<Record<string, StatusCode>> = {
  400: StatusCode.INTERNAL,
  401: StatusCode.UNAUTHENTICATED,
  403: StatusCode.PERMISSION_DENIED,
  404: StatusCode.UNIMPLEMENTED,
  429: StatusCode.UNAVAILABLE,
  502: StatusCode.UNAVAILABLE,
  503: StatusCode.UNAVAILABLE,
  504: StatusCode.UNAVAILABLE,
};

export function toHeaders(
  authority: string,
  path: string,
  metadata: Metadata,
): OutgoingHttpHeaders {
  const { authorization, queue, rejected, accepted, deadlineMs } = metadata;
  const headers: OutgoingHttpHeaders = {
    ':method': 'POST',
    ':authority': authority,
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'user-agent': USER_AGENT,
  };
  if (authorization !== undefined) headers.authorization = authorization;
  if (queue && /^[!-~]{1,200}$/.test(queue)) headers['holdfast-queue'] = queue;
  if (rejected) headers['holdfast-reject-warnings'] = rejected;
  if (accepted) headers['holdfast-accept'] = accepted;
  if (deadlineMs !== undefined) headers['grpc-timeout'] = `${deadlineMs}m`;
  return headers;
}

/** Undefined: they have no status. */
export function statusIn(trailers: IncomingHttpHeaders): Ending | undefined {
  const { 'grpc-status': status, 'grpc-message': text = '' } = trailers;
  if (status === undefined) return undefined;
  const code = StatusCode[(StatusCode[Number(status)] ?? 'UNKNOWN') as keyof typeof StatusCode];
  try {
    return { code, details: decodeURIComponent(String(text)), trailers };
  } catch {
    return { code, details: String(text), trailers };
  }
}

/** Undefined: gRPC messages follow these headers. */
export function ifNotGrpc(headers: IncomingHttpHeaders): Ending | undefined {
  const status = String(headers[':status']);
  if (status === '200' && headers['content-type']?.startsWith('application/grpc')) return undefined;
  const details = status === '200' ? NOT_GRPC : `Received HTTP status code ${status}`;
  return { code: BY_HTTP_STATUS[status] ?? StatusCode.UNKNOWN, details };
}

/** The encoded google.rpc.Status. Each error of Holdfast's services has one. */
export function detailsIn({ trailers }: Ending): Buffer | undefined {
  const [details] = [trailers?.['grpc-status-details-bin'] ?? []].flat();
  return details === undefined ? undefined : Buffer.from(details, 'base64');
}
