// `holdfast cluster recover`, on a node that does not run.
//
// It asks the other members, and weighs their responses (recovery_verdict.h). A dry run stops
// there, and changes no file.
//
// Without --shard, the node becomes the only member of a new cluster (recover_whole.h). Its first
// start checks again (recovered_start.h).
//
// With --shard, the node stays in its cluster. The command only prepares the recovery: the node's
// next start checks again, and installs or discards it (serve_recovery.h).

#ifndef HOLDFAST_SERVER_DAEMON_RECOVER_H_
#define HOLDFAST_SERVER_DAEMON_RECOVER_H_

#include "server/config/recover_config.h"

namespace holdfast {

// Says on stdout what is there, and what was done; errors on stderr. Returns the exit code: 0 done,
// or there was nothing to do; 1 refused or failed.
int Recover(const RecoverConfig& config);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_H_
