// Decides whether a client logs a warning or rejects its call.

import { HoldfastError } from './errors';
import type { CallWarning } from '../generated/holdfast/v1/job';
import { oneOf, optional, toList, toText } from './values';
import { type Warn, WarningLog, toLine, toWarning } from './warning_log';
import { WARNING_KINDS } from './warning_table';

interface WarningOptions {
  warnings?: keyof typeof REJECTS | undefined;
  silenceWarnings?: readonly string[] | undefined;
  accept?: readonly string[] | undefined;
}

const REJECTS = { warn: false, error: true };
/** Their responses are values, which programs compare or send back. */
const RETURN_VALUES = ['updateQueue', 'updateQueueDefaults', 'updateGroup', 'startTask'];

function toCodes(codes: string | readonly string[], name: string): string {
  return typeof codes === 'string' ? codes : toList(codes as string[], name, toText).join();
}

/** @internal */
export class Warnings extends WarningLog {
  /** The codes that the server is to reject, separated by commas. Empty: none. */
  readonly rejected: string;
  /** Likewise, the guards that it must let pass. */
  readonly accepted: string;
  private readonly rejects: boolean;

  constructor({ warnings, silenceWarnings, accept }: WarningOptions) {
    super(
      optional(toCodes, silenceWarnings, 'silenceWarnings'),
      optional(toCodes, accept, 'accept'),
    );
    // Other text could make the header invalid.
    this.accepted = [...this.silenced].filter((code) => /^\w+$/.test(code)).join();
    const mode = warnings ?? (process.env.HOLDFAST_WARNINGS?.trim().toLowerCase() || 'warn');
    this.rejects = oneOf(mode, warnings === undefined ? 'HOLDFAST_WARNINGS' : 'warnings', REJECTS);
    this.rejected = Object.entries(WARNING_KINDS)
      .filter(([code, kind]) => kind.fromServer && kind.rejectable && this.isError(code))
      .map(([code]) => code)
      .join();
  }

  /** For a call that has not changed anything yet. Throws for a guard, or if the client rejects the code. */
  readonly check: Warn = (code, queue, detail) => {
    const warning = toWarning(code, queue, detail);
    const { guard, rejectable } = WARNING_KINDS[code];
    if (guard && !this.silenced.has(code)) {
      const wayOn = `To go ahead anyway, give ${code} in the client's option accept.`;
      warning.message = `${warning.message ?? ''} ${wayOn}`;
    } else if (!rejectable || !this.isError(code)) {
      return this.show(warning);
    }
    const facts = { reason: 'WARNING_REJECTED', code: 'FAILED_PRECONDITION' };
    throw new HoldfastError(toLine(warning), facts);
  };

  /** Logs the warnings in any response. Those that are plain text describe the cluster instead. */
  received(method: string, response: object): void {
    const { warnings } = response as { warnings?: (CallWarning | string)[] };
    if (!warnings?.length) return;
    for (const warning of warnings) if (typeof warning === 'object') this.show(warning);
    if (RETURN_VALUES.includes(method)) warnings.length = 0;
  }

  private isError(code: string): boolean {
    return this.rejects && !this.silenced.has(code);
  }
}
