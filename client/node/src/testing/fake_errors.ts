// Errors of the fake, in the form that the server sends.

import { StatusCode } from '../model/status_code';
import { fromStatus } from '../model/errors';
import { BadRequest, ErrorInfo } from '../generated/google/rpc/error_details';
import type { Status } from '../generated/google/rpc/status';

export function refusal(code: keyof typeof StatusCode, reason: string, message: string): Status {
  const value = Buffer.from(ErrorInfo.encode({ reason, domain: 'holdfast' }).finish());
  const details = [{ typeUrl: 'type.googleapis.com/google.rpc.ErrorInfo', value }];
  return { code: StatusCode[code], message, details };
}

export function invalid(field: string, why: string): Error {
  const status = refusal('INVALID_ARGUMENT', 'INVALID_FIELD', `${field}: ${why}`);
  const value = Buffer.from(BadRequest.encode({ fieldViolations: [{ field }] }).finish());
  status.details?.push({ typeUrl: 'type.googleapis.com/google.rpc.BadRequest', value });
  return fromStatus(status);
}
