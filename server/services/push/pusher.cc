#include "server/services/push/pusher.h"

#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "queue/push_queries.h"
#include "server/services/push/held_shares.h"
#include "server/services/push/push_board.h"
#include "server/services/push/queue_pusher.h"

namespace holdfast {

// Keeps a QueuePusher for each push queue while this replica leads.
//
// Thread-safety: loop-bound with its shard, except for the constructor, loop() and board().
class PushWork final : private LeaderWork {
 public:
  PushWork(LeaderWorkHost* host, Engine* engine, PushSender* sender, uint64_t held_bytes,
           std::shared_ptr<SharedServers> servers, ReportedPaths reported_paths)
      : host_(host),
        loop_(host->loop()),
        engine_(engine),
        sender_(sender),
        servers_(servers != nullptr ? std::move(servers) : std::make_shared<SharedServers>()),
        reported_paths_(reported_paths) {
    shares_.LimitBytes(held_bytes);
  }

  void Start() {
    if (!std::exchange(is_added_, true)) host_->Add(this);
  }
  void Stop(std::function<void()> drained) {
    if (std::exchange(is_added_, false)) host_->Remove(this);
    if (drained != nullptr) drained_.push_back(std::move(drained));
    ReportDrained();
  }

  Executor* loop() const { return loop_; }
  const PushBoard& board() const { return board_; }

 private:
  void OnLeaderStart() override {
    const PushQueries push(host_->machine());
    changes_ = &push.changes();
    seen_changes_ = *changes_;
    is_taking_over_ = !push.queues().empty();
    if (is_taking_over_ && !MutantIs(Mutant::kNewLeaderDoesNotPush)) SyncSoon();
  }
  void OnApplied() override {
    if (*changes_ != seen_changes_) SyncSoon();
    for (QueuePusher* const queue : watchers_) queue->NoteResume();
  }
  void OnLeaderStop() override {
    changes_ = nullptr;
    for (const auto& [id, queue] : active_) Retire(id, queue);
    active_.clear();
  }

  void SyncSoon() {
    seen_changes_ = *changes_;
    if (std::exchange(is_sync_posted_, true)) return;
    loop_->Post([this] {
      is_sync_posted_ = false;
      if (changes_ != nullptr) Sync();
    });
  }

  void Sync() {
    const auto& ids = PushQueries(host_->machine()).queues();
    for (auto place = active_.begin(); place != active_.end();) {
      const bool stays = ids.contains(place->first);
      if (!stays) Retire(place->first, place->second);
      place = stays ? std::next(place) : active_.erase(place);
    }
    shares_.set_queues(ids.size());
    for (const QueueId id : ids) {
      const QueueRecord& record = *host_->machine().FindQueue(id);
      QueuePusher*& queue = active_[id];
      if (queue == nullptr) queue = AddQueue(record);
      board_.ShowQueue(id, record.name, record.push->version);
      queue->Configure(*record.push);
      if (is_taking_over_) queue->TakeOver();
    }
    is_taking_over_ = false;
  }

  QueuePusher* AddQueue(const QueueRecord& record) {
    const uint64_t number = ++queues_made_;
    QueuePusher::Parts parts = {.host = host_,
                                .engine = engine_,
                                .sender = sender_,
                                .servers = servers_.get(),
                                .shares = &shares_,
                                .board = &board_,
                                .reported_paths = reported_paths_,
                                .watchers = &watchers_};
    parts.on_finished = [this, number] {
      queues_.erase(number);
      ReportDrained();
    };
    return (queues_[number] = std::make_shared<QueuePusher>(std::move(parts), record)).get();
  }

  void Retire(QueueId id, QueuePusher* queue) {
    queue->Retire();
    board_.RemoveQueue(id);
  }

  void ReportDrained() {
    if (queues_.size() > active_.size()) return;
    for (const std::function<void()>& drained : std::exchange(drained_, {})) drained();
  }

  LeaderWorkHost* const host_;
  Executor* const loop_;
  Engine* const engine_;
  PushSender* const sender_;
  const std::shared_ptr<SharedServers> servers_;
  const ReportedPaths reported_paths_;

  bool is_added_ = false;
  const uint64_t* changes_ = nullptr;  // the machine's; nullptr: it does not lead
  uint64_t seen_changes_ = 0;
  bool is_sync_posted_ = false;
  bool is_taking_over_ = false;  // the next Sync is the first of a term

  HeldShares shares_;
  PushBoard board_;
  uint64_t queues_made_ = 0;
  std::map<uint64_t, std::shared_ptr<QueuePusher>> queues_;  // until they have finished
  std::map<QueueId, QueuePusher*> active_;                   // those that are not retired
  std::vector<QueuePusher*> watchers_;                       // some of those
  std::vector<std::function<void()>> drained_;
};

Pusher::Pusher(LeaderWorkHost* host, Engine* engine, PushSender* sender, uint64_t held_bytes,
               std::shared_ptr<SharedServers> servers, ReportedPaths reported_paths)
    : work_(std::make_unique<PushWork>(host, engine, sender, held_bytes, std::move(servers),
                                       reported_paths)) {}

Pusher::~Pusher() = default;

void Pusher::Start() {
  work_->loop()->Post([work = work_.get()] { work->Start(); });
}

void Pusher::Stop(std::function<void()> drained) {
  work_->loop()->Post([work = work_.get(), drained = std::move(drained)]() mutable {
    work->Stop(std::move(drained));
  });
}

PushSnapshot Pusher::Snapshot() const {
  return work_->board().Snapshot(work_->loop()->MonotonicMicros());
}

}  // namespace holdfast
