// All that the fake accepts, including the fields of version 0.2.0 that it ignores. Do not extend
// these lists. The fake rejects every other field and enum value, so a new feature needs no edit.

import { Timing } from '../generated/holdfast/schedule/v1/schedule';
import { BatchSpec, FollowUp, JobFilter, JobSpec } from '../generated/holdfast/v1/job';
import { Queue, RateLimit, RetryPolicy } from '../generated/holdfast/v1/queue';
import { METHODS, type UnaryMethod } from '../transport/methods';

interface MessageType {
  encode(message: object): { finish(): Uint8Array };
}

/** Names of fields. `name:3` is an enum whose values end at 3. */
type Fields = string;

/** These change nothing on a single node that never fails, and whose lists fit into one page. */
const HARMLESS = 'requestId requestIdLifetime stale allowPartial pageSize pageToken view:2';

const REQUESTS: Partial<Record<UnaryMethod, Fields>> = {
  enqueue: 'queue jobs batch requestSequence mustExist expectedRevision',
  reserve: 'queues maxJobs wait lease worker giveBack expectedRevision noteStart',
  delete: 'leases results worker allowLate',
  complete: 'lease mode:3 followUps failure delay result worker',
  release: 'leases mode:2 delay priority failure holdQueue holdGroup allowLate',
  touch: 'leases lease progress allowLate',
  bury: 'leases priority failure attemptsExhausted',
  kick: 'queue maxJobs from:3',
  kickJobs: 'jobIds',
  deleteJobs: 'jobIds cancelReserved keepFinished',
  rerunJob: 'jobId',
  peek: 'jobId withFinished next withWorker bodyBytesMax',
  listJobs: 'queue state:5 filter newestFirst scanLimit withWorker bodyBytesMax',
  listGroups: 'queue name prefix onlyWaiting',
  getBatch: 'queue name',
  cancelBatch: 'queue name',
  listBatches: 'queue onlyRunning',
  getQueue: 'name',
  listQueues: 'prefix order:7 search',
  updateQueueDefaults: 'retryPolicy',
  updateQueue: 'queue updateMask expectedRevision',
  deleteQueue: 'name',
  purgeQueue: 'queue states forgetDedupKeys',
  pauseQueue: 'queue duration allowMissing reason',
  resumeQueue: 'queue',
  putSchedule: 'queue name timing job missed:3 noOverlap grace',
  getSchedule: 'queue name',
  deleteSchedule: 'queue name',
  pauseSchedule: 'queue name',
  resumeSchedule: 'queue name',
  runSchedule: 'queue name',
  listSchedules: 'queue',
  previewSchedule: 'timing count afterTime',
};

type Part = [MessageType, Fields];
const JOB: Part = [
  JobSpec,
  'body priority delay lease ttl attributes typedAttributes dedupKey dedupWindow dedupScope:3 ' +
    'onRepeat:2 group keepFinished runAt maxDelay buried envelope',
];
const FOLLOW_UP: Part = [FollowUp, 'queue job joinBatch'];
const RATE: Part = [RateLimit, 'jobs period burst'];

/** The messages inside requests, by the name of the field that has them. */
const PARTS: Partial<Record<string, Part>> = {
  job: JOB,
  jobs: JOB,
  followUps: FOLLOW_UP,
  onSuccess: FOLLOW_UP,
  onEnd: FOLLOW_UP,
  maxRate: RATE,
  groupMaxRate: RATE,
  retryPolicy: [RetryPolicy, 'maxAttempts backoffMin backoffMax multiplierPercent'],
  batch: [BatchSpec, 'name close onSuccess onEnd keep'],
  filter: [
    JobFilter,
    'group outcome:8 attributes bodyContains errorContains bodyPrefix errorGroup minFailures bound',
  ],
  timing: [Timing, 'cron timeZone every startTime'],
  queue: [
    Queue,
    'name defaultLease retryPolicy ttl expiryAction:2 maxJobs maxBytes maxReserved dedupWindow ' +
      'maxRate alertAge groupMaxReserved groupFailure:3 groupMaxRate groupRuns deadLetterQueue ' +
      'keepFinished keepFinishedMaxJobs keepFinishedMaxBytes labels ' +
      // The server ignores these in an update.
      'createTime paused counts holdEndTime revision resumeTime retryPolicyIsDefault pauseReason ' +
      'pauseTime activity pushes updateTime',
  ],
};

export function notModelled(what: string): Error {
  return new Error(`the fake does not model ${what}; use startTemporaryNode`);
}

function checkFields(path: string, message: object, [type, fields]: Part): void {
  for (const [name, value] of Object.entries(message) as [string, unknown][]) {
    const known = fields.split(' ').find((field) => field.split(':')[0] === name);
    if (known === undefined) {
      // A field is set if it would be sent.
      if (type.encode({ [name]: value }).finish().length > 0) throw notModelled(path + name);
    } else if (typeof value === 'number' && value > Number(known.split(':')[1])) {
      throw notModelled(`the value ${value} of ${path}${name}`);
    }
    const part = PARTS[name];
    if (known === undefined || part === undefined) continue;
    for (const one of [value].flat()) {
      if (typeof one === 'object' && one !== null) checkFields(`${path}${name}.`, one, part);
    }
  }
}

/** Throws if the request uses anything that is not on the lists. */
export function checkModelled(method: UnaryMethod, request: object): void {
  const fields = `${REQUESTS[method] ?? ''} ${HARMLESS}`;
  checkFields(`${method}.`, request, [METHODS[method].requestType, fields]);
}
