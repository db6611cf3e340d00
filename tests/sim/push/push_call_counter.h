// A pusher's engine, which counts the calls in flight that read or settle each job.
//
// Thread-safety: thread-compatible. Ownership: the real engine outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_CALL_COUNTER_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_CALL_COUNTER_H_

#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast::sim {

class PushCallCounter final : public Engine {
 public:
  explicit PushCallCounter(Engine* engine) : engine_(engine) {}

  bool HasCallFor(JobId job) const { return jobs_->contains(job); }

  void Execute(const Command& command, ExecuteDone done, ClientKey client) override {
    const auto* const step = std::get_if<SettlePushCommand>(&command.body);
    engine_->Execute(command, Counted(step == nullptr ? JobId() : step->held.job, std::move(done)),
                     client);
  }
  void Ask(Query query, QueryDone done) override {
    const auto* const read = std::get_if<JobQuery>(&query);
    const JobId job = read == nullptr ? JobId() : read->job;
    engine_->Ask(std::move(query), Counted(job, std::move(done)));
  }

  void Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
               ClientKey client) override {
    engine_->Enqueue(queue, std::move(command), std::move(done), client);
  }
  ReserveId Reserve(ReserveRequest request, ExecuteDone done) override {
    return engine_->Reserve(std::move(request), std::move(done));
  }
  void CancelReserve(ReserveId id) override { engine_->CancelReserve(id); }
  WaitId WaitForJob(JobWait wait, QueryDone done) override {
    return engine_->WaitForJob(std::move(wait), std::move(done));
  }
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
  template <class Done>
  Done Counted(JobId job, Done done) {
    return [jobs = jobs_, call = jobs_->insert(job), done = std::move(done)](auto result) mutable {
      jobs->erase(call);
      std::move(done)(std::move(result));
    };
  }

  Engine* const engine_;
  // Shared with the callbacks, which a crashing engine may run after this is gone.
  const std::shared_ptr<std::multiset<JobId>> jobs_ = std::make_shared<std::multiset<JobId>>();
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_CALL_COUNTER_H_
