// The error of a call that failed as a whole.

import { Status } from '../generated/google/rpc/status';
import { type HoldfastError, fromStatus } from '../model/errors';
import { type ServiceError, StatusCode } from '../model/status_code';
import { type Ending, detailsIn } from './headers';

export function fromEnding(end: Ending, endpoint: string): HoldfastError {
  const { code, details, trailers } = end;
  const get = (name: string): (string | Buffer)[] => {
    const values = [trailers?.[name] ?? []].flat();
    return name.endsWith('-bin') ? values.map((value) => Buffer.from(value, 'base64')) : values;
  };
  const error = new Error(`${code} ${StatusCode[code]}: ${details}`);
  const cause: ServiceError = Object.assign(error, { code, details, metadata: { get } });
  const status = detailsIn(end);
  try {
    if (status !== undefined) return fromStatus(Status.decode(status), cause, endpoint);
  } catch {
    // Details that cannot be decoded are not Holdfast's.
  }
  return fromStatus({ code, message: details }, cause, endpoint);
}
