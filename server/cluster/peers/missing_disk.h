// Notices a member of a cluster that is about to start on an empty directory because its disk is
// not mounted. Left alone, it would make a cluster of its own on the address that the other members
// know, acknowledge jobs there, and hand out ids a second time.
//
// The other members dial a lost or invited one at least once a second, so a node that listens for a
// moment hears them. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_MISSING_DISK_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_MISSING_DISK_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"

namespace holdfast {

// Says that the member that sent `hello` takes this node for one of its cluster, and what to do:
// FAILED_PRECONDITION.
absl::Status ExpectedElsewhere(const peer::v1::Hello& hello, const std::string& data_dir);

class TlsAcceptor;

struct MissingDiskOptions {
  std::string listen;  // HOST:PORT
  std::string data_dir;
  absl::Duration listen_for = absl::Seconds(3);
  // Waits for so long; true: give up.
  std::function<bool(absl::Duration)> pause;
  TlsAcceptor* tls = nullptr;  // nullptr: plaintext
};

// Listens for members of a cluster that dial this node. OK: there are none. Errors: that of
// ExpectedElsewhere or ExpectedToJoin; CANCELLED: `pause` said so; UNAVAILABLE: it cannot listen.
absl::Status ListenForMembers(const MissingDiskOptions& options);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_MISSING_DISK_H_
