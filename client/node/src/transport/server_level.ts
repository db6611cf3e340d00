// Decides whether a node is too old. A node would ignore the fields that it does not know.

import { BinaryReader } from '@bufbuild/protobuf/wire';
import { describeForeign } from '../model/bare_status';
import { HoldfastError, Unavailable } from '../model/errors';

const OLDEST_VERSION = '0.5.0';
export const OLDEST_LEVEL = 9;

export interface NodeInfo {
  version: string;
  featureLevel: number;
}

/** Reads only these fields, so that the package needs no messages of the service Admin. */
export const NodeInfo = {
  decode(bytes: Uint8Array): NodeInfo {
    const info = { version: '', featureLevel: 0 };
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === 2) info.version = reader.string();
      else if (field === 11) info.featureLevel = reader.uint32();
      else reader.skip(type);
    }
    return info;
  },
};

function tooOld(message: string): HoldfastError {
  return new HoldfastError(message, { reason: 'SERVER_TOO_OLD', code: 'UNIMPLEMENTED' });
}

/** The check has failed, so the call behind it has certainly not been executed. */
function unsent(error: unknown): never {
  throw error instanceof HoldfastError ? Object.assign(error, { outcomeKnown: true }) : error;
}

/**
 * The feature level of one node. Each of several first calls asks for itself, because a frozen node
 * must not hold up calls that have other deadlines.
 */
export class ServerLevel {
  /** 0 until the node has passed the check. No other call has gone to it before that. */
  known = 0;

  constructor(private readonly endpoint: string) {}

  /** True: call GetNodeInfo first, and pass it to `check`. */
  lacks(level: number): boolean {
    return this.known < level;
  }

  /** Rejects unless the call may go on. */
  async check(asking: Promise<NodeInfo>, level: number): Promise<void> {
    const { version, featureLevel } = await asking.catch(unsent);
    if (!/^\d+\.\d+\.\d+/.test(version)) {
      const facts = { reason: 'OUTCOME_UNKNOWN', code: 'UNAVAILABLE', retryable: true };
      throw new Unavailable(describeForeign(this.endpoint, 'OK', 'no version'), facts);
    }
    const node = `${this.endpoint} has version ${version}`;
    if (version.localeCompare(OLDEST_VERSION, 'en', { numeric: true }) < 0) {
      throw tooOld(
        `${node}, but this library needs ${OLDEST_VERSION} or later. Upgrade the servers first`,
      );
    }
    // The oldest version reports no level. A newer node with a lower one is being raised.
    this.known = Math.max(featureLevel, OLDEST_LEVEL);
    if (!this.lacks(level)) return;
    throw tooOld(
      `the call needs feature level ${level}, but ${node} and a lower level. Upgrade the servers ` +
        'first, and run `holdfast cluster upgrade`',
    );
  }
}
