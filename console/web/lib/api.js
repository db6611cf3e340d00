// Calls the node's JSON API (docs/http.md). The types in `Api` come from docs/openapi.json.

const TIMEOUT_MS = 30_000;
// These change nothing, so their callers show the warnings beside the result.
const WARN_IN_PLACE = ['Manage/CountJobs', 'Manage/GroupFailures', 'Schedules/PreviewSchedule'];

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} status The HTTP status, or 0 without an answer.
   * @param {string} [reason] A name in docs/errors-and-limits.md.
   */
  constructor(message, status, reason) {
    super(message);
    this.status = status;
    this.reason = reason;
  }
}

/** A node lacks the call or one of its fields, as it may during an upgrade. */
export class TooOldError extends ApiError {}

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/**
 * For `catch`: turns errors with one of these HTTP statuses into undefined.
 * @param {number[]} statuses
 * @returns {(error: unknown) => undefined}
 */
export function ignoring(...statuses) {
  return (error) => {
    if (!(error instanceof ApiError && statuses.includes(error.status))) throw error;
  };
}

/**
 * @param {string} path Relative to the page, so that a proxy can serve the console under a prefix.
 * @param {object} [request] Without one, the method is GET.
 * @param {AbortSignal} [signal]
 * @returns {Promise<unknown>}
 */
export async function send(path, request, signal) {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(path, {
    method: request ? 'POST' : 'GET',
    // The login cookie counts only with this header, which other sites cannot send.
    headers: { 'Content-Type': 'application/json', 'X-Holdfast-Console': '1' },
    body: JSON.stringify(request),
    signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
  }).catch(() => {
    throw new ApiError(`The node at ${location.host} does not answer.`, 0);
  });
  // A proxy's error page is not JSON.
  const answer = await response.json().catch(() => undefined);
  if (response.ok && answer) return answer;
  if (response.status === 401 && path.startsWith('v1/'))
    dispatchEvent(new Event('unauthenticated'));
  const { status } = response;
  const reason = answer?.details?.[0]?.reason;
  const lacksCall = answer && !reason && (status === 404 || status === 501);
  if (lacksCall || (status === 400 && / has no field /.test(answer?.message)))
    throw new TooOldError(`A node is too old for this (${path}). Upgrade all nodes.`, status);
  throw new ApiError(
    answer?.message ?? `The answer is not JSON (HTTP status ${status}).`,
    status,
    reason,
  );
}

/**
 * Throws an ApiError if the call fails as a whole. Sends its warnings in the event "warnings".
 * @template {keyof Api.Methods} Method
 * @param {Method} method
 * @param {Api.Request<Api.Methods[Method]['request']>} request
 * @param {AbortSignal} [signal] Cancels the call.
 */
export async function call(method, request, signal) {
  const answer = await send(`v1/${method}`, request, signal);
  const { warnings = [] } = /** @type {{warnings?: unknown[]}} */ (answer);
  // Strings describe the cluster, and their views show them.
  const detail = warnings.filter((warning) => typeof warning === 'object');
  if (detail.length > 0 && !WARN_IN_PLACE.includes(method))
    dispatchEvent(new CustomEvent('warnings', { detail }));
  return /** @type {Api.Methods[Method]['response']} */ (answer);
}

/**
 * Whether a call that threw this error may still have been executed.
 * @param {unknown} error
 */
export function outcomeUnknown(error) {
  return error instanceof ApiError && (error.status === 0 || error.status >= 500);
}

/** Makes a repeated request safe. crypto.randomUUID is missing without HTTPS. */
export function newRequestId() {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
