// The headers of a gRPC request, and the status in those of its response.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { VERSION } from '../generated/version';
import { NOT_GRPC } from '../model/bare_status';
import { type HoldfastError, fromServiceError } from '../model/errors';
import { StatusCode } from '../model/status_code';

export interface Metadata {
  authorization: string | undefined;
  /** Asks for this queue's hint in the response. */
  queue?: string | undefined;
  /** The codes of the warnings that fail the call. */
  rejected?: string | undefined;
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
  const { authorization, queue, rejected } = metadata;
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

export function fromEnding({ code, details, trailers }: Ending, endpoint: string): HoldfastError {
  const get = (name: string): (string | Buffer)[] => {
    const values = [trailers?.[name] ?? []].flat();
    return name.endsWith('-bin') ? values.map((value) => Buffer.from(value, 'base64')) : values;
  };
  const error = new Error(`${code} ${StatusCode[code]}: ${details}`);
  const cause = Object.assign(error, { code, details, metadata: { get } });
  return fromServiceError(cause, endpoint);
}
