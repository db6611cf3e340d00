// Finds the warnings that the result of a settlement reveals: a lease that had expired, a job that
// plain releases keep sending back, and a request id that was first used for other jobs. It serves
// the unary calls and the Work stream.
//
// Bounds: at most one warning and one read for a settlement, and none if all went well. Releases
// are counted on this node only, in a fixed table where a later job can displace an earlier one.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

// It has been counted and logged. nullptr: none.
using SettleWarning = std::shared_ptr<const v1::CallWarning>;

class SettleWarnings {
 public:
  struct Settlement {
    Engine* engine = nullptr;
    const rpc::Call* call = nullptr;
    const v1::ReleaseRequest* release = nullptr;  // if it is one; needed only during Watch
  };

  // Returns the callback for `command`, which has leases. That calls `done(result, warning)` once,
  // on any thread. REQUIRES: the call stays open until then.
  template <class Done>
  ExecuteDone Watch(const Settlement& settlement, const Command& command, Done done) {
    return [this, facts = FactsOf(settlement, command),
            done = std::move(done)](ExecuteResult&& result) mutable {
      const Outcome& outcome = result.outcome;
      if (outcome.code == OutcomeCode::kOk && !outcome.replayed && !facts.is_plain_release) {
        return done(std::move(result), nullptr);
      }
      Review(facts, std::move(result), std::move(done));
    };
  }

 private:
  using Reviewed = absl::AnyInvocable<void(ExecuteResult&&, SettleWarning)>;
  struct Facts {
    Engine* engine = nullptr;
    const rpc::Call* call = nullptr;
    LeaseRefs leases = {};
    bool in_slot = false;
    bool is_plain_release = false;
  };
  struct Releases {
    JobId job = {};
    uint32_t count = 0;
    MonotonicTime last = {};
  };

  static Facts FactsOf(const Settlement& settlement, const Command& command);
  void Review(const Facts& facts, ExecuteResult&& result, Reviewed done);
  // Counts the plain releases of the outcome, and returns the job that has the most.
  Releases CountReleases(const Outcome& outcome);

  absl::Mutex mutex_;
  // The size is a prime, because the ids of one shard are evenly spaced.
  std::array<Releases, 1021> releases_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_
