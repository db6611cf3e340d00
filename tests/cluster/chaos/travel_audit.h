// Takes the census of a cluster's travellers (travel_checkers.h), and of those in a backup.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_AUDIT_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_AUDIT_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kManageMethods[] = "/holdfast.manage.v1.Manage/";

class TravelAudit {
 public:
  using Check = absl::FunctionRef<std::vector<Violation>(const TravelCensus&)>;

  // `directory` is the audit's own, and is created if necessary. It has the logs, too.
  TravelAudit(std::string binary, std::string directory)
      : binary_(std::move(binary)), directory_(std::move(directory)) {}

  // Backs up a cluster, in place of the audit's last backup. Returns how many jobs are on their way
  // in it. Errors: the output of the command that failed.
  absl::StatusOr<uint64_t> BackUp(const std::vector<std::string>& addresses);

  // Lets the cluster's tasks end and its outbox drain, and returns a census that passes `check`.
  // Jobs may move during a census, but losses and copies last. So it tries for two minutes, and
  // then returns the last census. Errors: the tasks or the outbox did not finish, or a call failed.
  absl::StatusOr<TravelCensus> AwaitCensus(const std::vector<std::string>& addresses, Check check);

  // Restores the last backup, starts a node on it, and does the same there.
  absl::StatusOr<TravelCensus> AwaitCensusOfBackup(Check check);

 private:
  absl::StatusOr<std::string> RunHoldfast(std::vector<std::string> arguments);

  const std::string binary_;
  const std::string directory_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_AUDIT_H_
