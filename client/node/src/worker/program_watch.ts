// Warns if a worker runs other programs, and systemd would signal them when it stops the service.
//
// A program cannot be attributed to a job, so this watches the whole process.

import { execFile } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import type { Warn } from '../model/warning_log';
import { clearInterval, setInterval } from '../model/real_time';

const SERVICE = /^(?:0:|\d+:name=systemd):(.*)\/(.+\.service)$/m;
const LOOK_MS = 1_000;
const SYSTEMCTL_MS = 2_000;

/** A thread may end at any time, and Deno may lack a permission. */
function orEmpty(get: () => string | undefined): string {
  try {
    return get() ?? '';
  } catch {
    return '';
  }
}

function read(name: string): string {
  return orEmpty(() => readFileSync(`/proc/self/${name}`, 'utf8'));
}

/** The field cminflt, which changes whenever the process has waited for a child. */
function endedChildren(): string | undefined {
  return read('stat').split(') ').at(-1)?.split(' ')[8];
}

function runningChildren(): string {
  const pidsOf = (thread: string): string[] => read(`task/${thread}/children`).match(/\d+/g) ?? [];
  return orEmpty(() => readdirSync('/proc/self/task').flatMap(pidsOf).sort().join());
}

async function warnOfKillMode(parents: string, unit: string, warn: Warn): Promise<void> {
  const manager = parents.includes('/user@') ? '--user' : '--system';
  const mode = await new Promise<string>((resolve) => {
    const command = [manager, 'show', '--property=KillMode', '--', unit];
    const limit = { timeout: SYSTEMCTL_MS, killSignal: 'SIGKILL' } as const;
    execFile('systemctl', command, limit, (error, output) => resolve(error ? '' : output));
  }).catch(() => '');
  if (mode.startsWith('KillMode=') && !mode.includes('control-group')) return;
  warn('stop_signals_programs', '', `The service is ${unit}.`);
}

/** Looks a last time, and may wait for systemctl. */
export type StopWatch = () => Promise<void>;

/** Looks once a second. Undefined: the process is not a systemd service. */
export function watchPrograms(warn: Warn, isBusy: () => boolean): StopWatch | undefined {
  const service = orEmpty(() => process.env.INVOCATION_ID) && SERVICE.exec(read('cgroup'));
  if (!service) return undefined;
  const [, parents = '', unit = ''] = service;
  const [ended, running] = [endedChildren(), runningChildren()];
  let asking: Promise<void> | undefined;
  const look = (): void => {
    if (endedChildren() === ended && (!isBusy() || runningChildren() === running)) return;
    clearInterval(timer);
    asking ??= warnOfKillMode(parents, unit, warn);
  };
  const timer = setInterval(look, LOOK_MS);
  return async () => {
    clearInterval(timer);
    look();
    await asking;
  };
}
