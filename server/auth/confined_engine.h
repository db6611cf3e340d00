// The engine as one identity may use it. Queue names in a request have been checked before; this
// class covers everything that a request does not show:
//
//   jobs by id, key or lease    are not found unless their queue is in scope
//   a child that is cancelled   needs `manage`, or must be in its own workflow (child_access.h)
//   waits for a job             need `enqueue` or `inspect` for its queue, or it is not found
//   lists of queues or batches  hold only those that the identity may inspect
//   follow-ups, dead letters    need `enqueue` for their queue. A refusal does not end a stream
//   push settings               need `work` for their queue, because a subscriber reads its jobs,
//                               and `enqueue` for each queue that subscribes or gets reports
//   queues with conditions      need `manage`. With `enqueue`, a missing queue can be created, but
//                               not as a push queue
//   request ids                 are separate for each identity, so a replay reveals no other's jobs
//                               (an enqueue's id belongs to its queue instead)
//   stored jobs and waiting     count towards the identity's limits
//
// Thread-safety: thread-safe, except the setters. Ownership: callbacks may outlive it.

#ifndef HOLDFAST_SERVER_AUTH_CONFINED_ENGINE_H_
#define HOLDFAST_SERVER_AUTH_CONFINED_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "server/auth/audit_log.h"
#include "server/auth/login.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

// The identity under which a ConfinedEngine logs this caller's request.
RequestIdentity RequestOfCaller(RequestIdentity request, const Caller& caller);

class ConfinedEngine final : public Engine {
 public:
  struct Options {
    Engine* engine = nullptr;
    AuditLog* audit = nullptr;
    std::shared_ptr<const Login> login;
    // Both views outlive the object.
    std::string_view action;
    std::string_view scope;  // as Command::scope
    // A Work stream already counts as a waiting worker. Its commands count as calls here, where a
    // refusal slows the stream down instead of ending it.
    bool is_work_stream = false;
  };

  explicit ConfinedEngine(Options options) : options_(std::move(options)) {}
  void set_scope(std::string_view scope) { options_.scope = scope; }
  // From now on, a key finds a child only in a workflow of the identity.
  void ConfineToOwnWorkflows() { only_own_workflows_ = true; }
  // The next enqueue gives its batch so many follow-ups, which count as stored jobs.
  void set_batch_follow_ups(size_t count) { batch_follow_ups_ = count; }

  void Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
               ClientKey client) override;
  void Execute(const Command& command, ExecuteDone done, ClientKey client) override;
  ReserveId Reserve(ReserveRequest request, ExecuteDone done) override;
  using Engine::Ask;
  void Ask(Query query, QueryDone done) override;
  WaitId WaitForJob(JobWait wait, QueryDone done) override;

  void CancelReserve(ReserveId id) override { options_.engine->CancelReserve(id); }
  void CancelWait(WaitId id) override { options_.engine->CancelWait(id); }
  Holder OpenHolder(LeasesAtClose leases, LeaseEndedFn ended, EndsHeard heard,
                    StreamDigest digest) override {
    return options_.engine->OpenHolder(leases, std::move(ended), heard, digest);
  }
  void CloseHolder(Holder holder, LeasesAtClose leases) override {
    options_.engine->CloseHolder(holder, leases);
  }
  EngineInfo Info() const override { return options_.engine->Info(); }

 private:
  const Caller& caller() const { return *options_.login->caller; }
  // Counts new jobs towards the storage quota until `done` runs. False: `done` got a refusal.
  bool AdmitJobs(StoredAmount amount, std::string_view queue, ExecuteDone* done) const;
  // The same, but it returns the limit and leaves `done` alone.
  std::optional<Excess> CountJobs(StoredAmount amount, ExecuteDone* done,
                                  StoredAmount extra = {}) const;
  // The same for a suspension or added steps, which may use twice the limits.
  std::optional<Excess> CountWorkflow(const CompleteCommand& command, ExecuteDone* done) const;
  // For an exchange (server/engine/exchange.h) that has met `excess`: only its growth counts.
  void ExecuteAtQuota(const Command& command, const Excess& excess, ExecuteDone done,
                      ClientKey client) const;
  // False: `done` got a refusal.
  bool AdmitTargets(const CommandBody& body, ExecuteDone* done) const;
  bool AdmitConfiguration(const ConfigureQueueCommand& command, ExecuteDone* done) const;
  bool AdmitDeadLetters(const QueueOptions& options, uint32_t fields, ExecuteDone* done) const;
  bool AdmitTarget(std::string_view queue, ExecuteDone* done) const;
  bool AdmitUnless(const std::optional<Failure>& refusal, std::string_view queue,
                   ExecuteDone* done) const;
  std::optional<Excess> MeterStream(absl::Duration burst, uint64_t bytes = 0) const;
  ExecuteResult Refuse(const Excess& excess, std::string_view queue) const;
  void Audit(const Failure& refusal, std::string_view queue) const;

  Options options_;
  size_t batch_follow_ups_ = 0;
  bool only_own_workflows_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_CONFINED_ENGINE_H_
