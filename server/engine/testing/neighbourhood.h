// Moves most names and numbers of a random command (random_values.h) to the few that other commands
// use, too, so that they find each other's jobs. What is left are values out of all bounds.
// Testonly. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_TESTING_NEIGHBOURHOOD_H_
#define HOLDFAST_SERVER_ENGINE_TESTING_NEIGHBOURHOOD_H_

#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>
#include <type_traits>
#include <variant>

#include "base/prng.h"
#include "queue/model/command.h"

namespace holdfast {

class Neighbourhood {
 public:
  explicit Neighbourhood(Prng* prng) : prng_(prng) {}

  void Set(std::string_view* queue) {
    if (IsNear()) *queue = kQueues[prng_->Below(std::size(kQueues))];
  }
  void Set(JobId* job) {
    if (IsNear()) *job = JobId(1 + prng_->Below(200));
  }
  void Set(LeaseRef* lease) {
    Set(&lease->job);
    if (IsNear()) lease->token = LeaseToken(1 + prng_->Below(3));
  }
  void Set(Holder* holder) {
    if (!IsNear()) return;
    *holder = {NodeId(prng_->Below(3)), 1 + prng_->Below(2), prng_->Below(2)};
    if (prng_->Chance(2, 3)) return;
    holder->incarnation = Holder::OutlivingIncarnation(1);
    holder->GiveSlots();
  }
  void Set(SessionId* session) {
    if (IsNear()) *session = SessionId(1 + prng_->Below(4));
  }
  void Set(JobSpec* job) {
    if (!IsNear()) return;
    job->dedup_key = job->dedup_key.substr(0, 1);
    job->delay = prng_->Chance(1, 4) ? Millis(5000) : LogDuration();
    job->lease = Millis(60'000);
    job->ttl = prng_->Chance(1, 4) ? Millis(60'000) : LogDuration();
    if (job->dedup_window != LogDuration()) job->dedup_window = LogDuration::Seconds(1);
    if (prng_->Chance(99, 100)) job->past.reset();
  }
  void Set(std::optional<JobSpec>* job) {
    if (job->has_value()) Set(&**job);
  }
  void Set(ShardId* shard) {
    if (IsNear()) *shard = ShardId(0);
  }
  void Set(BatchId* batch) {
    if (IsNear()) *batch = BatchId(1 + prng_->Below(20));
  }
  void Set(std::optional<BatchChange>* batch) {
    if (batch->has_value()) Set(&(*batch)->name);
  }
  void Set(MoveCommand::Move* move) {
    Set(&move->job);
    Set(&move->target);
  }
  void Set(Arrival* arrival) {
    Set(&arrival->batch);
    if (arrival->parent != JobId()) Set(&arrival->parent);
  }
  void Set(AcknowledgeCommand::Receipt* receipt) { Set(&receipt->entry.job); }
  void Set(RequestIdentity* request) {
    if (prng_->Chance(1, 2)) *request = RequestIdentity();
    if (request->has_session()) {
      Set(&request->session);
      if (IsNear()) request->sequence = prng_->Below(100);
      if (IsNear()) request->floor = prng_->Below(10);
    } else if (request->has_digest() && IsNear()) {
      request->digest_high = prng_->Below(4) << 62;
      request->digest_low = 1;
    }
  }
  void Set(Command* command) {
    Set(&command->request);
    std::visit(
        [this](auto& body) {
          SetBody(&body);
          SetOutboxFields(&body);
          SetPushFields(&body);
        },
        command->body);
  }

 private:
  static constexpr std::string_view kQueues[] = {"a", "b", "c"};

  LogDuration Millis(uint64_t max) {
    return LogDuration::Millis(static_cast<int64_t>(prng_->Below(max)));
  }
  bool IsNear() { return prng_->Chance(9, 10); }

  template <class Body>
  void SetBody(Body* body) {
    if constexpr (requires { body->queue; }) Set(&body->queue);
    if constexpr (requires { body->job; }) Set(&body->job);
    if constexpr (requires { body->holder; }) Set(&body->holder);
    if constexpr (requires { body->session; }) Set(&body->session);
    if constexpr (requires { body->leases; }) SetAll(&body->leases);
    if constexpr (requires { body->jobs; }) SetAll(&body->jobs);
    if constexpr (requires { body->queues; }) SetAll(&body->queues);
    if constexpr (std::is_same_v<Body, ReserveCommand>) {
      if (IsNear()) body->max = static_cast<uint32_t>(1 + prng_->Below(20));
      if (IsNear()) body->lease = LogDuration();
    }
    if constexpr (std::is_same_v<Body, NodeLostCommand>) {
      if (IsNear()) *body = {NodeId(1 + prng_->Below(2)), 1};
    }
    if constexpr (std::is_same_v<Body, OpenSessionCommand>) {
      if (IsNear()) body->idle_limit = LogDuration::Seconds(60);
    }
    if constexpr (std::is_same_v<Body, PutQueueOptionsCommand>) {
      const RateLimit rate = body->options.max_rate;
      if (IsNear()) body->options = NearOptions();
      body->options.max_rate = rate;
    }
    if constexpr (std::is_same_v<Body, PutDefaultRetryCommand>) {
      if (IsNear()) body->retry = NearOptions().retry;
    }
    if constexpr (std::is_same_v<Body, RaiseLevelCommand>) {
      if (IsNear()) body->default_retry = NearOptions().retry;
    }
    // Else nothing is accepted after the first.
    if constexpr (std::is_same_v<Body, PutSettingsCommand>) {
      if (IsNear()) body->settings = Settings();
    }
  }
  template <class Body>
  void SetOutboxFields(Body* body) {
    if constexpr (requires { body->held; }) Set(&body->held);
    if constexpr (requires { body->batch; }) Set(&body->batch);
    if constexpr (requires { body->parents; }) SetAll(&body->parents);
    if constexpr (requires { body->moves; }) SetAll(&body->moves);
    if constexpr (requires { body->transfer; }) {
      Set(&body->to);
      if (IsNear()) body->transfer = 1 + prng_->Below(3);
    }
    if constexpr (std::is_same_v<Body, DeliverCommand>) {
      Set(&body->from);
      SetAll(&body->arrivals);
    }
    if constexpr (std::is_same_v<Body, AcknowledgeCommand>) {
      if (IsNear()) body->answered = body->transfer;
      SetAll(&body->receipts);
    }
    if constexpr (std::is_same_v<Body, CancelBatchCommand>) Set(&body->name);
    if constexpr (std::is_same_v<Body, DiscardCommand>) Set(&body->target);
  }
  template <class Body>
  void SetPushFields(Body* body) {
    if constexpr (std::is_same_v<Body, ConfigureQueueCommand>) {
      if (IsNear()) body->options = NearOptions();
      if (IsNear()) body->push_version = kAnyVersion;
    }
    if constexpr (std::is_same_v<Body, SettlePushCommand>) {
      if (IsNear()) body->revision = prng_->Chance(1, 5) ? 1 : 0;
      if (IsNear()) body->delay = Millis(5000);
      Set(&body->target);
    }
  }
  // Random ones are hardly ever valid.
  QueueOptions NearOptions() {
    QueueOptions options;
    options.retry.max_attempts = static_cast<uint32_t>(prng_->Below(3));
    options.retry.backoff_min = Millis(1000);
    options.ttl = Millis(100'000);
    options.on_expiry = static_cast<ExpiryAction>(prng_->Below(2));
    options.max_jobs = prng_->Below(50);
    options.max_reserved = prng_->Below(10);
    if (prng_->Chance(1, 2)) options.dead_letter_queue = "c";
    if (prng_->Chance(1, 2)) options.keep_finished = LogDuration::Seconds(1) + Millis(100'000);
    if (prng_->Chance(1, 4)) options.max_bytes = 1 + prng_->Below(2000);
    options.cancel_mode = static_cast<CancelMode>(prng_->Below(3));
    options.back_after_attempts = prng_->Below(3);
    options.group_balance = prng_->Chance(1, 2) ? 2 : 0;
    options.keep_finished_max_jobs = 1 + prng_->Below(20);
    return options;
  }
  template <class List>
  void SetAll(List* list) {
    for (auto& item : *list) Set(&item);
  }

  Prng* const prng_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_TESTING_NEIGHBOURHOOD_H_
