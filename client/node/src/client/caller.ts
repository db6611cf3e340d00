// What the modules in calls/ use of a Client.

import type { Codec } from '../model/codec';
import type { Inject } from '../model/item';
import type { Warn } from '../model/warning_log';
import type { Warnings } from '../model/warnings';
import type { Service } from '../transport/nodes';
import type { Backend } from './backend';
import type { Sender } from './sender';
import type { Waits } from './waits';

export interface Caller {
  readonly backend: Backend;
  readonly service: Service;
  readonly sender: Sender;
  readonly waits: Waits;
  readonly timeoutMs: number;
  readonly codec: Codec;
  readonly inject: Inject | undefined;
  readonly warningLog: Warnings;
  /** Throws if the client rejects the warning, so call it before any change. */
  readonly giveWarning: Warn;
}
