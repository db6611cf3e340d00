// Decides which failed steps and calls run again after an error has ended the handler.

import * as rules from '../../model/rules';
import { describeError, isError } from '../../model/error_text';
import { Bury, asBurial, singleErrors, verdictIn } from '../../model/verdicts';
import { cut } from '../attempt_notes';
import { Call } from './call';
import { ChildFailed } from './child_failed';
import { LocalStep } from './local_step';
import type { Reactions } from './reactions';
import { ReceiveTimeout } from './receive_timeout';
import type { Run } from './run';
import { kickCommand } from './step_names';
import type { Work } from './wait';

const CAUSES_MAX = 10_000;
/** Leaves room for the advice in a failure record. */
const REASON_BYTES_MAX = 350;

export interface FailedRun {
  /** Ends the attempt. */
  error: unknown;
  /** These run again in the next attempt. */
  repeated: Work[];
}

/** The members of the error, and their causes. */
function withCauses(error: unknown): Set<unknown> {
  const all = new Set([error]);
  for (const one of all) {
    if (all.size > CAUSES_MAX || !isError(one)) continue;
    for (const member of singleErrors(one)) all.add(member);
    if (one.cause !== undefined) all.add(one.cause);
    if (one instanceof ChildFailed) all.add(one.failures[0]);
  }
  return all;
}

function afterUndo({ job }: Run, failed: Work, error: unknown): Error {
  const { type, message } = describeError(error);
  const name = (failed instanceof Call && failed.resets()[0]) || failed.name;
  const retry = 'throw new Retry(error) from the handler';
  const advice = rules.undoAdvice(name, retry, kickCommand(job.id, name));
  const burial = new Bury(`${cut(message, REASON_BYTES_MAX)}. ${advice}`, { cause: error });
  return Object.assign(burial, { name: type || burial.name });
}

/** A retry would only replay the timeout. */
function afterTimeout({ job }: Run, { timeouts }: Reactions, error: ReceiveTimeout): Error {
  const name = timeouts.get(error);
  const advice = name
    ? `To wait again, run: holdfast jobs kick ${job.id}`
    : 'The handler has acted on that, so a kick does not wait again';
  const burial = new Error(`${error.message}. ${advice}`, { cause: error });
  return asBurial(Object.assign(burial, { name: error.name }), name ? [name] : []);
}

/** `thrown` may also be a verdict that the handler has returned. */
export function judgeFailure(run: Run, reactions: Reactions, thrown: unknown): FailedRun {
  const error = thrown instanceof ReceiveTimeout ? afterTimeout(run, reactions, thrown) : thrown;
  const failed = reactions.work.filter((work) => work.failure());
  const kind = verdictIn(error)?.kind;
  if (failed.length === 0 || kind === 'done') return { error, repeated: [] };
  const [members, causes] = [singleErrors(error), withCauses(error)];
  const isFromChildren = members.every((one) => one instanceof ChildFailed);
  const isOwn = !failed.some((work) => members.includes(work.failure()?.error));
  const isRetry = (kind === 'fail' || kind === 'return') && isOwn;
  const blamed = failed.filter(
    (work) =>
      causes.has(work.failure()?.error) && (work instanceof LocalStep || isFromChildren || isRetry),
  );
  const undone = blamed.find(
    (work) => reactions.wasActedOn(work) && reactions.followsSuccess(work),
  );
  if (undone && !isRetry) return { error: afterUndo(run, undone, error), repeated: [] };
  const steps = failed.filter((work) => work instanceof LocalStep);
  // A replay that has failed early cannot tell whether an earlier run acted on a stored error.
  const isBehind = run.isBehind();
  const kept = steps.filter(
    (step) =>
      !blamed.includes(step) &&
      (reactions.wasActedOn(step) || (isBehind && run.history.steps.get(step.name)?.end)),
  );
  if (kept[0]?.keepsError && blamed.length === 0 && isRetry) {
    run.job.logWarning('retry_keeps_failure', `The step '${kept[0].name}' has failed.`);
  }
  const repeated: Work[] = steps.filter((step) => !kept.includes(step));
  if (isRetry) repeated.push(...blamed.filter((work) => work instanceof Call));
  if (!isFromChildren) return { error, repeated };
  const resets = failed
    .filter((work) => work instanceof Call)
    .filter((call) => blamed.includes(call) || !(call.isExcused || reactions.wasSurvived(call)))
    .flatMap((call) => call.resets());
  return { error: asBurial(members[0] as ChildFailed, resets), repeated };
}
