#include "server/services/basic/settle_batches.h"

#include <algorithm>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/executor.h"
#include "server/services/basic/loop_local.h"
#include "server/services/basic/reserve_stream.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

// With fewer in flight, waiting would gather too little.
constexpr size_t kBusySettlements = 4;

struct WaitingSettlement {
  Engine* engine = nullptr;
  const BasicSettlement* settlement = nullptr;
  SettledFn done = nullptr;
};

class SettlementSeries : public std::enable_shared_from_this<SettlementSeries> {
 public:
  using Key = std::tuple<ClientKey, uint64_t, std::string>;
  using Map = absl::flat_hash_map<Key, std::shared_ptr<SettlementSeries>>;

  SettlementSeries(Executor* loop, Key key, const Holder& holder)
      : loop_(loop), key_(std::move(key)), holder_(holder) {}

  void Add(WaitingSettlement settlement) {
    waiting_.push_back(std::move(settlement));
    AdvanceSoon();
  }

 private:
  // In a task of its own, so that the batch has all settlements of one read.
  void AdvanceSoon() {
    if (std::exchange(is_posted_, true)) return;
    loop_->Post([self = shared_from_this()] {
      self->is_posted_ = false;
      self->Advance();
    });
  }

  void Advance() {
    const int64_t now = loop_->MonotonicMicros();
    const bool is_enough =
        in_flight_ == 0 && ReserveStream::IsReadyFor(loop_, holder_, waiting_.size());
    if (!waiting_.empty() && (now >= wait_until_ || is_enough)) Send(now);
    if (waiting_.empty() && in_flight_ > 0) return;
    if (now < wait_until_) return WakeAt(wait_until_);
    // A timer may outlast the series, which then has a successor.
    Map& all = LoopLocal<Map>(loop_);
    const auto found = all.find(key_);
    if (found != all.end() && found->second.get() == this) all.erase(found);
  }

  void WakeAt(int64_t micros) {
    if (micros >= wake_at_) return;
    wake_at_ = micros;
    loop_->RunAt(micros, [self = shared_from_this(), micros] {
      if (self->wake_at_ != micros) return;
      self->wake_at_ = INT64_MAX;
      self->AdvanceSoon();
    });
  }

  void Send(int64_t now) {
    std::vector<WaitingSettlement> batch = std::exchange(waiting_, {});
    in_flight_ += batch.size();
    sent_at_ = now;
    wait_until_ = in_flight_ >= kBusySettlements ? now + kSettleWaitMicrosMax : now;
    LeaseRefs leases;
    for (const WaitingSettlement& each : batch) leases.push_back(each.settlement->lease.ref);
    // First, because a reserve takes one more task to reach its shard.
    ReserveStream::ExpectSettlements(loop_, holder_, std::get<std::string>(key_), leases);
    for (WaitingSettlement& each : batch) Execute(std::move(each));
  }

  void Execute(WaitingSettlement waiting) {
    auto done = [self = shared_from_this(),
                 done = std::move(waiting.done)](const ExecuteResult& result) mutable {
      // The loop is only certain to exist until the call has ended.
      self->loop_->PostInBatch([self] { self->Executed(); });
      const std::optional<Failure> failure = WholeFailure(result, 1);
      std::move(done)(failure,
                      failure.has_value() ? OutcomeCode() : result.outcome.items.front().code);
    };
    waiting.engine->Execute({.request = {}, .body = waiting.settlement->body}, std::move(done),
                            std::get<ClientKey>(key_));
  }

  void Executed() {
    if (--in_flight_ > 0) return;
    const int64_t now = loop_->MonotonicMicros();
    wait_until_ = std::min(wait_until_, now + (now - sent_at_));
    AdvanceSoon();
  }

  Executor* const loop_;
  const Key key_;
  const Holder holder_;
  std::vector<WaitingSettlement> waiting_;
  size_t in_flight_ = 0;
  bool is_posted_ = false;
  // By the loop's clock.
  int64_t sent_at_ = 0;
  int64_t wait_until_ = 0;
  int64_t wake_at_ = INT64_MAX;  // of the earliest timer
};

}  // namespace

void SettleInBatch(Engine* engine, const rpc::Call* call, const BasicSettlement* settlement,
                   SettledFn done) {
  const BasicLease& lease = settlement->lease;
  SettlementSeries::Key key(ClientOf(call), lease.holder.n, lease.queue);
  std::shared_ptr<SettlementSeries>& series = LoopLocal<SettlementSeries::Map>(call->loop())[key];
  if (series == nullptr) {
    series = std::make_shared<SettlementSeries>(call->loop(), std::move(key), lease.holder);
  }
  series->Add({.engine = engine, .settlement = settlement, .done = std::move(done)});
}

}  // namespace holdfast
