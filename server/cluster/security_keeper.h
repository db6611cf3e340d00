// Agrees with the other members on the safeguards that the cluster requires, and keeps them in the
// data directory (docs/adr/0044-security-is-remembered.md).
//
//   enforced ──── no member is known to lack it ───▶ presumed ──── all presume it ───▶ required
//            ◀─── a member lacks it ────────────────                or one requires it
//
// Invariants: (1) a node reports only what it has stored, so a required safeguard is on the disk of
// every member, even of one that is down; (2) a required safeguard stays required; (3) nothing is
// stored below kLevelOfSafeguards, or in a drill; (4) a node presumes nothing that it enforces only
// by default.
// Thread-safety: Observe from one thread at a time. The rest is thread-safe, and never waits for
// the disk.

#ifndef HOLDFAST_SERVER_CLUSTER_SECURITY_KEEPER_H_
#define HOLDFAST_SERVER_CLUSTER_SECURITY_KEEPER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/cluster/members/membership.h"
#include "server/config/safeguards.h"

namespace holdfast {

// A set of the bits below: credentials that a node checks with its own settings, and not with
// replicated data. Nodes report them to each other, and never store them.
using CredentialSources = uint32_t;

inline constexpr CredentialSources kTokenFilesSource = 1u << 0;
inline constexpr CredentialSources kJwtSource = 1u << 1;
inline constexpr CredentialSources kSqsKeySource = 1u << 2;

class SecurityKeeper {
 public:
  struct Options {
    std::string data_dir;
    std::string cluster_id;
    NodeId self;
    SecurityStance stance;
    CredentialSources sources = 0;
  };
  using Reports = std::map<NodeId, peer::v1::NodeSecurity>;

  SecurityKeeper(Options options, SecurityRecord stored)
      : options_(std::move(options)), record_(std::move(stored)) {}

  // Takes the reports of the members that have just responded, and stores the result. Returns
  // whether the record has changed. Errors: those of WriteSecurityRecord; the next call retries.
  absl::StatusOr<bool> Observe(const MembersView& members, const Reports& fresh);

  const SecurityStance& stance() const { return options_.stance; }
  SecurityRecord record() const;
  // For other members, and for nodes that join.
  peer::v1::NodeSecurity Report() const;
  // Whether this node enforces something that the cluster does not require yet.
  bool AwaitsAgreement() const { return (stance().Chosen() & ~record().required) != 0; }
  // Whether the node must get an `auth` setting before the cluster can reach kLevelOfClosedNodes.
  bool LacksAuthSetting() const;
  // What at least one other member enforced when it last responded.
  Safeguards enforced_elsewhere() const { return enforced_elsewhere_; }
  // Those that this node lacks, and that a voter had when it last responded.
  CredentialSources missing_sources() const { return missing_sources_; }

 private:
  SecurityRecord Next(const MembersView& members, const Reports& fresh) const;

  const Options options_;
  Reports latest_;  // of each member that has responded since the start
  std::atomic<Safeguards> enforced_elsewhere_ = 0;
  std::atomic<CredentialSources> missing_sources_ = 0;
  mutable absl::Mutex mutex_;
  SecurityRecord record_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_SECURITY_KEEPER_H_
