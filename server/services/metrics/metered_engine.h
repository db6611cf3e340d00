// An Engine that counts what the frontends ask of another one, and how it ends. While it is
// disabled, a request costs one relaxed load.
//
// Bounds: between two calls of TakeHandOuts, each stripe keeps 4096 queues apart; further ones
// count as kOtherQueues. Thread-safety: thread-safe. Ownership: it must outlive the last answer of
// the other engine.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_METERED_ENGINE_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_METERED_ENGINE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "server/api/outcome_table.h"
#include "server/engine/engine.h"
#include "server/services/metrics/hand_outs.h"

namespace holdfast {

class MeteredEngine final : public Engine {
 public:
  explicit MeteredEngine(Engine* engine) : engine_(engine) {}

  // Requests that begin between these two calls are counted. It starts disabled.
  void Enable() { enabled_.store(true, std::memory_order_relaxed); }
  void Disable() { enabled_.store(false, std::memory_order_relaxed); }
  // The hand-outs since the last call.
  HandOutsByQueue TakeHandOuts();
  void WriteMetrics(MetricsText* text);

  void Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
               ClientKey client) override;
  void Execute(const Command& command, ExecuteDone done, ClientKey client) override;
  ReserveId Reserve(ReserveRequest request, ExecuteDone done) override;
  void CancelReserve(ReserveId id) override { engine_->CancelReserve(id); }
  using Engine::Ask;
  void Ask(Query query, QueryDone done) override;
  WaitId WaitForJob(JobWait wait, QueryDone done) override;
  void CancelWait(WaitId id) override { engine_->CancelWait(id); }
  Holder OpenHolder(LeasesAtClose leases, LeaseEndedFn ended, EndsHeard heard,
                    StreamDigest digest) override {
    return engine_->OpenHolder(leases, std::move(ended), heard, digest);
  }
  void CloseHolder(Holder holder, LeasesAtClose leases) override {
    engine_->CloseHolder(holder, leases);
  }
  EngineInfo Info() const override { return engine_->Info(); }

 private:
  // Threads count in different stripes, so that they rarely share a lock or a cache line.
  struct alignas(64) Stripe {
    absl::Mutex mutex;
    // By the addresses of the method's name and of the row in the outcome table.
    absl::flat_hash_map<std::pair<const void*, const Answer*>, uint64_t> requests
        ABSL_GUARDED_BY(mutex);
    DurationHistogram commits ABSL_GUARDED_BY(mutex);
    HandOutsByQueue hand_outs ABSL_GUARDED_BY(mutex);
  };

  bool enabled() const { return enabled_.load(std::memory_order_relaxed); }
  Stripe& OwnStripe();
  // `method`: a string literal. `began`: nullopt if the duration is no commit latency.
  ExecuteDone Counted(const char* method, std::optional<MonotonicTime> began, ExecuteDone done);
  QueryDone CountedQuery(const char* method, QueryDone done);

  std::array<Stripe, 8> stripes_;
  Engine* const engine_;
  std::atomic<bool> enabled_{false};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_METERED_ENGINE_H_
