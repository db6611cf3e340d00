// Keeps a copy of a running member's data directory out of its cluster. Somebody may have started
// it to look into a snapshot of the machine, and it would take the place of the original.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_DISK_COPY_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_DISK_COPY_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/types.h"

namespace holdfast {

class SecureDialer;

struct OriginalOptions {
  std::string cluster_id;
  NodeId node;
  DiskId disk;
  std::string address;  // HOST:PORT at which the other members reach the node
  std::string data_dir;
  absl::Duration patience = absl::Seconds(1);
  const SecureDialer* dialer = nullptr;  // nullptr: plaintext
};

// Asks at the node's own address, before the node listens there, whether it runs already.
// FAILED_PRECONDITION, with what to do: a process with the same disk answers. Blocks for at most
// `patience`.
absl::Status CheckOriginalIsDown(const OriginalOptions& options);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_DISK_COPY_H_
