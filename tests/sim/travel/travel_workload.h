// Clients that make jobs travel: chains of Complete, dead letters, moves and batches, with targets
// that are full or deleted and an outbox that may be small. Each seed has its own mix.
//
// They check nothing. They look at TravelJudge's jobs only to choose commands that have an effect.
//
// Thread-safety: thread-compatible. Ownership: the client and the judge outlive it.

#ifndef HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_WORKLOAD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/travel/travel_judge.h"

namespace holdfast::sim {

class TravelWorkload {
 public:
  // Sets up the queues. `take_backup` is one of the operations.
  TravelWorkload(uint32_t shards, PatientClient* client, const TravelJudge* judge,
                 std::function<void()> take_backup);

  // One random operation.
  void Operate();
  // Every command is answered, and no worker is going to send one.
  bool idle() const { return busy_ == 0; }

  // --- After the faults.

  // Gives room to all queues but one, and sends jobs to that one and its neighbour.
  void BlockOneTarget();
  const std::string& blocked_target() const { return queues_[kNarrow]; }
  void Unblock() { Limit(kNarrow, 0); }
  // Works on the jobs that batches wait for. False if there are none.
  bool FinishMembers();
  void EndPauses();

 private:
  // The first two are each other's dead letter queues. The last two are in one shard.
  enum Role : uint8_t { kWork, kDead, kRows, kNarrow, kBeside, kRoles };
  struct Operation {
    uint64_t weight;
    std::function<void()> run;
  };
  struct NewJob {
    JobSpec spec;
    PayloadView payload;
  };
  struct NamedBatch {
    Role queue;
    std::string_view name;
  };

  void Configure(Role queue);
  // Leaves room for about that many jobs. 0: for any number.
  void Limit(Role queue, uint64_t jobs);
  void Add(Role queue, uint64_t jobs, const BatchChange* batch);
  void OpenBatch();
  void ContinueBatch();
  void Work();
  void Settle(const Grant& grant);
  void Complete(const Grant& grant);
  void Move();
  void Disrupt();

  NewJob MakeJob();
  std::string_view MakeFollowUp(std::string_view queue, JoinsBatch joins = JoinsBatch::kNo);
  // A random job that is in a queue and passes the test; nullptr if there is none.
  const TravelJudge::Place* PickJob(const std::function<bool(const TravelJudge::Place&)>& test);
  Role AnyRole() { return static_cast<Role>(random_.Below(kRoles)); }
  // The text lives as long as the run.
  std::string_view Keep(std::string text);
  void Send(const CommandBody& body);
  PatientClient::OnOutcome Answered();
  void Later(SimTime longest, std::function<void()> next);

  PatientClient* const client_;
  const TravelJudge* const judge_;
  Prng& random_;
  std::array<std::string, kRoles> queues_;
  std::array<bool, kRoles> is_limited_ = {};
  std::vector<Operation> operations_;
  std::vector<NamedBatch> batches_;
  std::deque<std::string> texts_;
  size_t busy_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_WORKLOAD_H_
