#include "server/engine/hand_out.h"

#include <cstddef>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

void AppendGrantedLeases(absl::Span<const Grant> grants, LeaseRefs* leases) {
  leases->reserve(grants.size());
  for (const Grant& grant : grants) leases->push_back({grant.job.id, grant.job.token});
}

Command CommandToReturn(LeaseRefs leases, const RequestIdentity& reserve) {
  return {.request = DeliveryOf(reserve),
          .body = ReturnUndeliveredCommand{.leases = std::move(leases)}};
}

}  // namespace

class ReturnPath::Gate {
 public:
  explicit Gate(std::function<void(const Command&)> submit) : submit_(std::move(submit)) {}

  void Pass(const Command& command) {
    {
      const absl::MutexLock lock(&mutex_);
      if (closed_) return;
      ++passing_;
    }
    // Without the lock: the engine may run a callback that drops another hand-out.
    submit_(command);
    const absl::MutexLock lock(&mutex_);
    --passing_;
  }

  void Close() {
    const absl::MutexLock lock(&mutex_);
    closed_ = true;
    mutex_.Await(absl::Condition(this, &Gate::IsIdle));
  }

 private:
  bool IsIdle() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return passing_ == 0; }

  const std::function<void(const Command&)> submit_;
  absl::Mutex mutex_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  int passing_ ABSL_GUARDED_BY(mutex_) = 0;
};

ReturnPath::ReturnPath(Engine* engine)
    : ReturnPath([engine](const Command& command) {
        engine->Execute(
            command, [](const ExecuteResult&) {}, kNoClient);
      }) {}

ReturnPath::ReturnPath(std::function<void(const Command&)> submit)
    : gate_(std::make_shared<Gate>(std::move(submit))) {}

void ReturnPath::Close() { gate_->Close(); }

HandOut::HandOut(const ReturnPath& path, absl::Span<const Grant> grants,
                 const RequestIdentity& reserve)
    : gate_(grants.empty() ? nullptr : path.gate_), reserve_(reserve) {
  AppendGrantedLeases(grants, &leases_);
}

HandOut HandOut::OfReserve(const ReturnPath& path, const Outcome& outcome,
                           const RequestIdentity& reserve) {
  if (outcome.replayed && reserve.has_digest()) return {};
  return {path, outcome.grants, reserve};
}

HandOut::HandOut(HandOut&& other) noexcept
    : gate_(std::move(other.gate_)), reserve_(other.reserve_), leases_(std::move(other.leases_)) {
  other.leases_.clear();
}

HandOut& HandOut::operator=(HandOut&& other) noexcept {
  if (this == &other) return *this;
  GiveBack();
  gate_ = std::move(other.gate_);
  reserve_ = other.reserve_;
  leases_ = std::move(other.leases_);
  other.leases_.clear();
  return *this;
}

HandOut HandOut::SplitOff(size_t first) {
  CHECK_LE(first, leases_.size());
  HandOut rest;
  if (first == leases_.size()) return rest;
  rest.gate_ = gate_;
  rest.reserve_ = reserve_;
  rest.leases_.assign(leases_.begin() + static_cast<ptrdiff_t>(first), leases_.end());
  leases_.resize(first);
  return rest;
}

void HandOut::Append(HandOut other) {
  if (other.empty()) return;
  if (empty()) {
    *this = std::move(other);
    return;
  }
  CHECK(gate_ == other.gate_ && reserve_.digest_high == other.reserve_.digest_high &&
        reserve_.digest_low == other.reserve_.digest_low);
  leases_.insert(leases_.end(), other.leases_.begin(), other.leases_.end());
  other.leases_.clear();
}

void HandOut::SubmitReturn() {
  // The engine's callbacks may destroy this object before Pass returns.
  const std::shared_ptr<ReturnPath::Gate> gate = std::move(gate_);
  const Command command = CommandToReturn(std::move(leases_), reserve_);
  leases_.clear();
  gate->Pass(command);
}

absl::Status LeasesEndedError() {
  return absl::UnavailableError(
      "the node was so slow that the jobs' leases ended before it could deliver them");
}

JobId UnreachedJobId(ShardId shard, uint32_t count) {
  return JobId((kJobIdEnd / count - 1) * count + shard.value());
}

Command IdleCommand(absl::Span<const ShardId> shards, uint32_t count) {
  LeaseRefs leases;
  for (const ShardId shard : shards)
    leases.push_back({UnreachedJobId(shard, count), LeaseToken(1)});
  return CommandToReturn(std::move(leases), {});
}

Command ReturnCommand(absl::Span<const Grant> grants, const RequestIdentity& reserve) {
  LeaseRefs leases;
  AppendGrantedLeases(grants, &leases);
  return CommandToReturn(std::move(leases), reserve);
}

}  // namespace holdfast
