// The program of a child process: loads the handler's module, and runs one job at a time.
//
// The build embeds it as text with all that it imports, so that bundlers need not know it.

import { Worker as Thread } from 'node:worker_threads';
import { Cancellation } from '../../job/cancellation';
import { type FromChild, IN_CHILD, LIFELINE_FD, type ToChild, packError } from './child_messages';
import { ChildSignals } from './child_signals';
import { type Codec, PLAIN_JSON, TypedJson } from '../../model/codec';
import { type Report, logEvent } from '../../job/events';
import { serializeExactly } from './exact_copy';
import type { WorkResult } from '../../generated/holdfast/v1/job';
import { type Handler, callHandler, inNewContext, toHandler } from '../../job/handler';
import { checkEnd } from '../../job/handler_end';
import { watchStart } from '../../job/handler_start';
import { Job } from '../../job/job';
import { Relay } from '../../job/progress';
import { receiveResponse, remoteKeeper } from './remote_keeper';
import { encodeReturned, unencodable } from '../../model/results';
import { verdictIn } from '../../model/verdicts';
import type { Warn } from '../../model/warning_log';

interface HandlerModule {
  default?: unknown;
  codec?: Codec;
}

/** A thread, so that the process dies with its parent even in an endless loop. */
const WATCHDOG = `
  const lifeline = new (require('node:net').Socket)({ fd: ${LIFELINE_FD}, writable: false });
  const group = process.platform === 'win32' ? process.pid : -process.pid;
  lifeline.on('error', () => {}).on('close', () => process.kill(group, 'SIGKILL')).resume();
`;

function send(message: FromChild): void {
  if (process.connected) process.send?.(message);
}

/** For a module without a codec: the worker has decoded the data, and may have to encode. */
function standInCodec({ decoded, codec }: ToChild & { holdfast: 'job' }): Codec {
  if (decoded === undefined) return PLAIN_JSON;
  const decode = (): unknown => {
    if ('data' in decoded) return decoded.data;
    if ('body' in decoded) return (codec === 'typed' ? TypedJson : PLAIN_JSON).decode(decoded.body);
    throw Object.assign(new Error(), decoded.error.fields);
  };
  if (codec === 'plain') return { ...PLAIN_JSON, decode };
  if (codec === 'typed') return Object.assign(new TypedJson(), { decode });
  return { encode: serializeExactly, decode };
}

function encode({ needsResult, encoder, parentId }: Job, result: unknown): WorkResult | undefined {
  if (!needsResult) return undefined;
  if (encoder.codec.encode !== serializeExactly) {
    return encodeReturned(result, encoder.codec, parentId);
  }
  try {
    serializeExactly(result);
    return undefined;
  } catch (error) {
    return unencodable(error);
  }
}

/** Returns the message that ends the job. */
async function run(handler: Handler, job: Job): Promise<FromChild> {
  const end = (): void => {
    job.ended = true;
    const { followUps, encoder, notes, unread } = job;
    if (unread !== undefined) send({ holdfast: 'unread', unread });
    // The Relay may still hold back the last progress, which a failure record shows with the log.
    if (notes?.progress && notes.log !== undefined) {
      send({ holdfast: 'report', relayed: { progress: notes.progress } });
    }
    const serialized = encoder.codec.encode === serializeExactly;
    if (followUps.length > 0) send({ holdfast: 'followUps', followUps, serialized });
  };
  let result: unknown;
  try {
    result = await inNewContext(() => callHandler(handler, job)).finally(end);
  } catch (error) {
    return { holdfast: 'threw', error: packError(error) };
  }
  if (verdictIn(result) !== undefined) return { holdfast: 'threw', error: packError(result) };
  if (!job.suspended) checkEnd(job, { kind: 'done' });
  return { holdfast: 'returned', result, encoded: encode(job, result) };
}

const signals = new ChildSignals(() => send({ holdfast: 'interrupted' }));

async function finish(ending: FromChild, { measures }: { measures: boolean }): Promise<void> {
  await signals.catchUp();
  if (measures) send({ holdfast: 'memory', residentBytes: process.memoryUsage.rss() });
  try {
    send(ending);
  } catch (error) {
    if (ending.holdfast !== 'returned') throw error;
    // The result cannot be cloned, so middleware gets none.
    send({ ...ending, result: undefined });
  }
}

/** The worker logs a job's lines only while the job runs. */
const report: Report = (event) => {
  if (event.job?.ended) logEvent(event);
};

const log: Warn = (...warning) => send({ holdfast: 'warning', warning });

function serve(handler: Handler, codec: Codec | undefined): void {
  let cancellation: Cancellation | undefined;
  process.on('message', (message: ToChild) => {
    if (message.holdfast === 'stop') process.exit(0);
    if (message.holdfast === 'job') {
      cancellation = new Cancellation();
      const job = new Job(message.job, cancellation, {
        codec: codec ?? standInCodec(message),
        report,
        warningLog: { log },
      });
      job.reporter = new Relay((relayed) => {
        if (!job.ended) send({ holdfast: 'report', relayed });
      });
      job.keeper = remoteKeeper(job, message.steps, send);
      signals.startJob();
      void run(handler, Object.assign(job, message.facts)).then((ending) => {
        // The signal's listeners may hold the handler's variables.
        cancellation = undefined;
        return finish(ending, message);
      });
    } else if (message.holdfast === 'keeper') {
      receiveResponse(message);
    } else {
      cancellation?.cancel(Object.assign(new Error(), message.reason.fields));
    }
  });
}

/** `load` imports a module. */
export async function main(url: string, load: (url: string) => Promise<unknown>): Promise<void> {
  new Thread(WATCHDOG, { eval: true, execArgv: [] }).unref();
  process.on('uncaughtExceptionMonitor', (error) => {
    send({ holdfast: 'crashing', error: packError(error) });
  });
  // Processes and threads that the handler starts must not inherit this program.
  process.execArgv.splice(-2);
  Object.assign(globalThis, { [IN_CHILD]: true });
  const loaded = (await load(url)) as HandlerModule;
  // TypeScript and Babel put the exports of CommonJS one level deeper.
  const exported = (typeof loaded.default === 'object' ? loaded.default : loaded) as HandlerModule;
  if (typeof exported.default !== 'function') {
    throw new TypeError(`the default export of ${url} is not a function`);
  }
  serve(watchStart(toHandler(exported.default as Handler), []), exported.codec);
  send({ holdfast: 'ready' });
}
