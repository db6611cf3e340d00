// Pushes the jobs of one queue, for one term of its shard's leader.
//
//   PushIntake ──▶ HeldJobs ──▶ a line for each subscriber ──▶ PushSender
//    reserves       │   ▲                                          │
//                   ▼   └───────────────── answers ────────────────┘
//                the log
//
// A slot is free as soon as its answer has come, and the next job has been reserved ahead. So
// neither a reserve nor a step holds up a request. It sets a timer only while it holds jobs, or
// while a subscriber or the intake rests, or while jobs of an earlier term may await a resume.
//
// Thread-safety: loop-bound with its shard.
// Ownership: a shared_ptr owns it until it has finished. Parts outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_QUEUE_PUSHER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_QUEUE_PUSHER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/earliest_timer.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/push.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/push/held_job.h"
#include "server/services/push/held_jobs.h"
#include "server/services/push/held_shares.h"
#include "server/services/push/job_waker.h"
#include "server/services/push/loop_calls.h"
#include "server/services/push/push_board.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/push_route.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/server_turns.h"
#include "server/services/push/subscriber_gate.h"

namespace holdfast {

class QueuePusher : public std::enable_shared_from_this<QueuePusher> {
 public:
  struct Parts {
    LeaderWorkHost* host = nullptr;
    Engine* engine = nullptr;
    PushSender* sender = nullptr;
    SharedServers* servers = nullptr;
    HeldShares* shares = nullptr;
    PushBoard* board = nullptr;
    ReportedPaths reported_paths = ReportedPaths::kNone;
    // It is in this list while a subscriber waits, if there is room. Each gets NoteResume after
    // each entry, because a pause that has run out looks like a resume afterwards.
    std::vector<QueuePusher*>* watchers = nullptr;
    // Called once, after Retire, when it holds nothing and awaits nothing.
    std::function<void()> on_finished = {};
  };

  QueuePusher(Parts parts, const QueueRecord& queue);

  // The first call starts it. Requests in flight end under their old settings, and jobs that wait
  // for a slot go back. Does nothing for the version that it has. REQUIRES: it is not retired.
  void Configure(const PushRow& push);
  // The last leader's requests may still be running, so the first request waits for them.
  // REQUIRES: it follows the first Configure at once.
  void TakeOver();
  // No further request begins.
  void Retire();
  void NoteResume();

 private:
  void OpenHolder();
  // A resume of the queue ends the holds of its subscribers, and probes those that are down.
  void FollowResume(const PushMoment& at);
  void Watch(bool is_waiting);
  void WakeJobs();
  bool AwaitsLastLeader(const QueueRecord& queue, const PushMoment& at);
  std::shared_ptr<PushLine> LineFor(const PushSubscriber& subscriber);
  void HideLines(const PushRoute* next);
  void ExtendPatience();
  // nullptr if it is retired, or the queue is gone.
  const QueueRecord* FindRecord() const;
  bool HasCurrentRoute() const;
  PushMoment Moment();
  bool KnowsCopyDelays();
  void OnJob(TakenJob taken);

  void PumpSoon();
  void PumpAt(int64_t micros);
  void Pump();
  void MakeWay(const PushMoment& at);
  void PassTurns(const PushMoment& at);
  uint64_t Demand(const QueueRecord& queue, const PushMoment& at) const;
  void Reserve(const PushMoment& at);
  void SetTimer(const PushMoment& at);
  void Displace(size_t place, const PushMoment& at);
  void Dispatch(size_t place, const PushMoment& at);
  bool TakeTurn(PushLine* line, const PushMoment& at);
  bool IsStopped(const HeldJob& job, const PushMoment& at) const;
  bool MaySend(const HeldJob& job, const PushMoment& at) const;
  void Send(const std::shared_ptr<HeldJob>& job, size_t place, const PushMoment& at);
  bool HasOtherJobs(const PushLine& line) const;
  void OnAnswer(HeldJob* job, size_t place, const SubscriberGate::Ticket& ticket,
                PushAnswer answer);

  const Parts parts_;
  Executor* const loop_;
  const QueueId id_;
  const std::string name_;
  const int64_t created_micros_;
  uint64_t pauses_;  // QueueRecord::total_pauses when it last looked
  LoopCalls calls_;
  PushIntake intake_;
  HeldJobs jobs_;
  JobWaker waker_;

  Holder holder_;
  std::shared_ptr<const PushRoute> route_;
  PushMoment moment_;        // the last one
  bool is_resumed_ = false;  // and the next pump must follow that
  bool is_watching_ = false;
  bool is_retired_ = false;
  bool is_finished_ = false;
  bool is_pump_posted_ = false;
  EarliestTimer timer_;
  int64_t review_micros_ = 0;
  int64_t last_job_micros_ = 0;
  // After TakeOver, nothing is reserved before the first time. Until the second, nothing is
  // reserved while the queue has leases.
  int64_t start_micros_ = 0;
  int64_t start_micros_max_ = 0;
  int64_t old_holds_end_ = 0;  // until then, jobs may be delayed by a hold that it does not know
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_QUEUE_PUSHER_H_
