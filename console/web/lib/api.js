// Calls the node's JSON API (docs/http.md). The types in `Api` come from docs/openapi.json.

const TIMEOUT_MS = 30_000;
// These change nothing, so their callers show the warnings beside the result.
const WARN_IN_PLACE = ['Manage/CountJobs', 'Manage/GroupFailures', 'Schedules/PreviewSchedule'];

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} status The HTTP status, or 0 without an answer.
   * @param {string} [reason] A name in docs/errors-and-limits.md.
   * @param {string} [guard] The code of the guard that rejected the call.
   */
  constructor(message, status, reason, guard) {
    super(message);
    this.status = status;
    this.reason = reason;
    this.guard = guard;
  }
}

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
 * @param {string[]} [accepted] Codes of guards.
 * @returns {Promise<unknown>}
 */
export async function send(path, request, signal, accepted = []) {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(path, {
    method: request ? 'POST' : 'GET',
    headers: {
      'Content-Type': 'application/json',
      // The login cookie counts only with this header, which other sites cannot send.
      'X-Holdfast-Console': '1',
      ...(accepted.length > 0 && { 'Holdfast-Accept': accepted.join() }),
    },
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
  const { reason, metadata } = answer?.details?.[0] ?? {};
  // During an upgrade, a proxy may pass the call to a node of the previous release.
  const lacksCall = answer && !reason && (status === 404 || status === 501);
  if (lacksCall || (status === 400 && / has no field /.test(answer?.message)))
    throw new ApiError(`A node is too old for this (${path}). Upgrade all nodes.`, status);
  const message = answer?.message ?? `The answer is not JSON (HTTP status ${status}).`;
  const guard = metadata?.warning;
  // The console offers a button instead of the flag.
  const text = guard ? message.replace(/ To go ahead anyway, use --accept [^[]*/, ' ') : message;
  throw new ApiError(text, status, reason, guard);
}

/**
 * Whether the user wants to go ahead despite a guard. The listener of the event "guard" asks.
 * @param {string} message
 * @returns {Promise<boolean>}
 */
export function overridesGuard(message) {
  return new Promise((resolve) =>
    dispatchEvent(new CustomEvent('guard', { detail: { message, resolve } })),
  );
}

/**
 * Throws an ApiError if the call, or each of its items, fails. Sends its warnings in the event
 * "warnings". After a guard, the user decides whether it is repeated.
 * @template {keyof Api.Methods} Method
 * @param {Method} method
 * @param {Api.Request<Api.Methods[Method]['request']>} request
 * @param {AbortSignal} [signal] Cancels the call.
 */
export async function call(method, request, signal) {
  /** @type {string[]} */
  const accepted = [];
  let answer;
  while (!answer) {
    answer = await send(`v1/${method}`, request, signal, accepted).catch(async (error) => {
      const asks =
        error.guard && !accepted.includes(error.guard) && !WARN_IN_PLACE.includes(method);
      if (!asks || !(await overridesGuard(error.message))) throw error;
      accepted.push(error.guard);
    });
  }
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
  if (!(error instanceof ApiError) || error.reason?.startsWith('QUEUE_FULL')) return false;
  return error.status === 0 || error.status >= 500;
}

/** Makes a repeated request safe. crypto.randomUUID is missing without HTTPS. */
export function newRequestId() {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
