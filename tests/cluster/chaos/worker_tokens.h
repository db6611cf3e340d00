// The token of some workers, which a fault replaces and revokes.
//
// The nodes run with `--auth optional` and without TLS. They check a token whenever a
// client sends one, so all other clients can stay anonymous.
//
// Thread-safety: Current from any thread, the other methods from one.
// Ownership: the stop signal and the log outlive it.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_WORKER_TOKENS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_WORKER_TOKENS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

class WorkerTokens {
 public:
  struct Token {
    std::string name;
    std::string secret;
  };

  WorkerTokens(const StopSignal* stop, ObservationLog* log) : stop_(*stop), log_(*log) {}

  // Creates the admin token and the workers' first token. REQUIRES: the cluster has no tokens.
  absl::Status Start(const std::vector<std::string>& addresses);
  // A worker keeps the result for as long as its stream is open. REQUIRES: started.
  std::shared_ptr<const Token> Current() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Replaces the current token and revokes it. Returns when its streams have ended, or have stayed
  // open long enough for the checker to notice. Errors: those of the calls.
  absl::Status Rotate() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  absl::Status CreateNext() ABSL_LOCKS_EXCLUDED(mutex_);

  const StopSignal& stop_;
  ObservationLog& log_;
  std::unique_ptr<PatientClient> admin_;
  int names_used_ = 0;
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Token> current_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_WORKER_TOKENS_H_
