#include "server/services/outbox/outbox_dispatcher.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/caps.h"
#include "queue/model/job_views.h"
#include "queue/model/workflow.h"
#include "queue/tables/batch_table.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/former_clusters.h"
#include "server/engine/codec/step_codec.h"
#include "server/services/outbox/arrivals.h"
#include "server/services/outbox/kept_steps.h"

namespace holdfast {
namespace {

constexpr uint64_t kTransferBytesMax = 1 << 20;
constexpr size_t kTransferLanesMax = 256;
constexpr int64_t kDispatcherRestMicrosMin = 20'000;
// After a failure of the whole transfer, and after a refusal by one queue.
constexpr int64_t kChannelRestMicrosMax = 1'000'000;
constexpr int64_t kTargetRestMicrosMax = 5'000'000;
// No read tells when a rejection other than that of a full queue ends, so the outbox entry is sent
// again. A large one rests longer in between.
constexpr int64_t kTargetRestMicrosPerByte = 1000;
constexpr int64_t kLongerRestMicrosMax = 60'000'000;

bool IsRejectedAsFull(OutcomeCode code) {
  return code == OutcomeCode::kQueueFullJobs || code == OutcomeCode::kQueueFullBytes;
}

bool MayEnter(const QueueRecord& target, uint64_t payload_bytes) {
  if (!HasRoomForJob(target) || MutantIs(Mutant::kDispatcherMissesRoom)) return false;
  if (!IsOversized(target, payload_bytes)) return HasRoomForBytes(target, payload_bytes);
  return HasRoomForOversized(target, payload_bytes);
}

// Half-way to the limit for a single target queue, which is a quarter of the outbox.
bool IsFillingUp(const Outbox& outbox) {
  return outbox.load().jobs >= outbox.row().jobs_max / 8 ||
         outbox.load().bytes >= outbox.row().bytes_max / 8;
}

int64_t LongerRest(int64_t micros, int64_t micros_max) {
  return std::clamp(2 * micros, kDispatcherRestMicrosMin, micros_max);
}

LaneEnds EndsOfLane(std::string_view name) {
  const std::optional<LaneEnds> ends = ParseLaneName(name);
  CHECK(ends.has_value());
  return ends.value_or(LaneEnds());
}

// False, and nothing changes, if there is no such lane.
bool KeepLanesOfWorkflows(std::deque<std::string>* lanes) {
  const auto has_jobs = [](const std::string& lane) {
    return EndsOfLane(lane).kind() == LaneKind::kJobs;
  };
  if (std::ranges::all_of(*lanes, has_jobs)) return false;
  std::erase_if(*lanes, has_jobs);
  return true;
}

}  // namespace

struct OutboxDispatcher::Transfer {
  uint64_t term = 0;
  uint64_t number = 0;  // the channel's next one when the transfer began
  std::string_view cluster_id;
  const Machine* machine = nullptr;
  std::deque<std::string> lanes;  // yet to be read
  DeliverCommand command;
  std::deque<std::string> jobs;                        // what the arrivals point into
  std::vector<std::pair<std::string, size_t>> packed;  // each lane, and where its arrivals end
  uint64_t bytes = 0;
  bool is_full = false;
  bool passes_fence = false;  // a held lane waits for this transfer, even if it is empty
  bool has_left_out = false;  // a lane whose target has no room
  bool only_ends = false;     // as in Channel

  // Adds the page's outbox entries, as many as fit. `steps`: none, or those of each.
  absl::Status Pack(const LaneEnds& lane, JobListResult page, std::vector<CarriedSteps> steps) {
    const size_t before = command.arrivals.size();
    for (JobView& view : page.jobs) {
      const Job& outbox_entry = view.job;
      // Only a child's outbox entry has a depth and no parent.
      if (only_ends && outbox_entry.kin.depth != 0 && !IsChild(outbox_entry)) break;
      CarriedSteps carried;
      if (!steps.empty()) carried = std::move(steps[command.arrivals.size() - before]);
      const uint64_t size =
          CountedBytesOf(outbox_entry) - outbox_entry.kin.step_bytes + carried.bytes();
      is_full = !jobs.empty() && bytes + size > kTransferBytesMax;
      if (is_full) break;
      bytes += size;
      Arrival& arrival = command.arrivals.emplace_back();
      arrival.entry = {.job = outbox_entry.id,
                       .departure = AsOutboxEntry(outbox_entry).departure()};
      arrival.inherited = std::move(carried.inherited);
      RETURN_IF_ERROR(outbox_entry.travel == Travel::kResult
                          ? PackResult(view, carried.kept, &arrival)
                          : PackJob(lane, page.now, &view, &arrival));
    }
    if (lane.kind() == LaneKind::kChildren && MutantIs(Mutant::kCancelOvertakesChild)) {
      std::stable_partition(command.arrivals.begin() + static_cast<std::ptrdiff_t>(before),
                            command.arrivals.end(),
                            [](const Arrival& each) { return each.job.role == JobRole::kCancel; });
    }
    is_full |= bytes >= kTransferBytesMax || jobs.size() == kItemsPerCommandMax;
    return absl::OkStatus();
  }

  absl::Status PackResult(const JobView& child, const std::optional<std::string>& kept,
                          Arrival* arrival) {
    ASSIGN_OR_RETURN(std::string step, EncodeEndOfChild(child, kept));
    if (kept.has_value()) arrival->kept_bytes = static_cast<uint32_t>(kept->size());
    if (MutantIs(Mutant::kResultUnderWrongName)) step = SwapNameWithEarlierResult(step);
    arrival->parent = ParentOf(child.job);
    arrival->step = jobs.emplace_back(std::move(step));
    return absl::OkStatus();
  }

  std::optional<EarlierPushes> PushesOf(const LaneEnds& lane, const JobView& view) const {
    if (view.job.travel == Travel::kFollowUp) return std::nullopt;
    const std::string_view cluster =
        ClusterOfJob(machine->catalog().rows(), view.job.id, cluster_id);
    if (view.note.has_value() && !view.note->statuses.empty()) {
      return EarlierPushes{.cluster = cluster, .statuses = view.note->statuses};
    }
    // A receiver may know the job's id although no response was logged.
    const QueueRecord* const source = machine->FindQueue(lane.source);
    if (source == nullptr || source->push == nullptr) return std::nullopt;
    return EarlierPushes{.cluster = cluster};
  }

  absl::Status PackJob(const LaneEnds& lane, LogTime now, JobView* view, Arrival* arrival) {
    const Job& outbox_entry = view->job;
    ASSIGN_OR_RETURN(std::string job,
                     EncodeArrivingJob(outbox_entry, lane, view->payload.bytes, now,
                                       PushesOf(lane, *view), QueueTtl::kStaysInherited));
    ASSIGN_OR_RETURN(arrival->job, DecodeAddressedJob(jobs.emplace_back(std::move(job))));
    arrival->batch = outbox_entry.part_of.batch();
    arrival->depth = outbox_entry.kin.depth;
    arrival->awaits_descendants = outbox_entry.flow.awaits_descendants != 0;
    arrival->is_letter = outbox_entry.travel == Travel::kLetter;
    if (outbox_entry.needs_target) arrival->existence = Existence::kRequire;
    arrival->is_retry = outbox_entry.travel == Travel::kMove && outbox_entry.reserves > 0 &&
                        arrival->job.spec.delay > LogDuration() && !arrival->job.spec.group.empty();
    if (arrival->is_letter) arrival->failures = std::move(view->failures);
    return absl::OkStatus();
  }

  // The mutant.
  std::string SwapNameWithEarlierResult(const std::string& step) {
    if (command.arrivals.size() < 2 || command.arrivals.rbegin()[1].parent == JobId()) return step;
    StepView own = DecodeStep(step).value();
    StepView earlier = DecodeStep(jobs.back()).value();
    std::swap(own.name, earlier.name);
    const std::string renamed = EncodeStep(own);
    command.arrivals.rbegin()[1].step = jobs.back() = EncodeStep(earlier);
    return renamed;
  }

  // The mutants take this for the answer.
  Outcome AllArrived() const {
    Outcome outcome;
    outcome.number = OutcomeNumber::OfTransfer(command.transfer);
    for (const Arrival& arrival : command.arrivals) {
      outcome.items.push_back({.job = arrival.entry.job, .due = arrival.entry.departure});
    }
    return outcome;
  }
};

bool OutboxDispatcher::IsCurrent(const Transfer& transfer) const {
  return outbox_ != nullptr && transfer.term == terms_;
}

template <class Then>
auto OutboxDispatcher::OnLoop(const TransferPtr& transfer, Then then) {
  return [this, loop = loop_, transfer, then = std::move(then)](auto result) mutable {
    loop->Post([this, transfer, then = std::move(then), result = std::move(result)]() mutable {
      if (IsCurrent(*transfer)) then(transfer, std::move(result));
    });
  };
}

void OutboxDispatcher::OnLeaderStart() {
  outbox_ = &TravelQueries(host_->machine()).outbox();
  ++terms_;
  channels_.clear();
  last_departure_ = outbox_->row().last_departure;
  LookIn(0);
}

void OutboxDispatcher::OnApplied() {
  const LogTime last = outbox_->row().last_departure;
  if (std::exchange(last_departure_, last) != last) LookIn(0);
}

void OutboxDispatcher::LookIn(int64_t micros) {
  if (outbox_->busy_lanes().empty()) return;
  timer_.Set(loop_, loop_->MonotonicMicros() + micros, [this] {
    if (outbox_ != nullptr) Look();
  });
}

void OutboxDispatcher::Look() {
  if (outbox_->paused(host_->Now())) return LookIn(kDispatcherRestMicrosMin);
  const int64_t now = loop_->MonotonicMicros();
  // Beginning only asks a query, so the lanes do not change during the loop.
  for (const auto& [to, lanes] : outbox_->busy_lanes()) {
    Channel& channel = channels_[to];
    if (channel.hurry != nullptr && IsFillingUp(*outbox_)) std::exchange(channel.hurry, nullptr)();
    if (channel.is_busy) continue;
    if (channel.until_micros > now) {
      LookIn(channel.until_micros - now);
    } else {
      Begin(to, &channel);
    }
  }
}

void OutboxDispatcher::Begin(ShardId to, Channel* channel) {
  const int64_t now = loop_->MonotonicMicros();
  const auto& busy = outbox_->busy_lanes().find(to)->second;
  std::deque<std::string> lanes;
  std::vector<std::string_view> last_lanes;
  const uint64_t number = outbox_->channel(to).acknowledged + 1;
  bool passes_fence = false;
  auto lane = busy.upper_bound(channel->last_lane);
  for (size_t left = busy.size(); left > 0 && lanes.size() < kTransferLanesMax; --left, ++lane) {
    if (lane == busy.end()) lane = busy.begin();
    // Only the log ends a hold: the next leader's clock may be behind this one's.
    if (const QueueRecord& record = *host_->machine().FindQueue(*lane);
        record.held_until != LogTime()) {
      // The rejected outbox entry may be deleted. Only once, or the target's other lanes would not
      // rest.
      if (channel->rejected.erase(*lane) > 0) {
        channel->backoffs.erase(std::string(EndsOfLane(*lane).target));
      }
      passes_fence |= record.flow->fence >= number;
      LookIn(kChannelRestMicrosMax);
      continue;
    }
    const auto backoff = channel->backoffs.empty()
                             ? channel->backoffs.end()
                             : channel->backoffs.find(std::string(EndsOfLane(*lane).target));
    const bool was_refused = backoff != channel->backoffs.end();
    if (was_refused && backoff->second.until_micros > now) {
      LookIn(backoff->second.until_micros - now);
    } else if (was_refused && *lane <= backoff->second.refused_lane) {
      last_lanes.push_back(*lane);
    } else {
      lanes.push_back(*lane);
    }
  }
  std::sort(last_lanes.begin(), last_lanes.end());
  last_lanes.resize(std::min(last_lanes.size(), kTransferLanesMax - lanes.size()));
  lanes.insert(lanes.end(), last_lanes.begin(), last_lanes.end());
  if (lanes.empty() && !passes_fence) return;
  const bool only_ends = channel->only_ends && KeepLanesOfWorkflows(&lanes);
  // A shard with a full disk accepts only an empty transfer.
  if (passes_fence && channel->rest_micros > 0) lanes.clear();
  const auto transfer = std::make_shared<Transfer>();
  transfer->term = terms_;
  transfer->number = number;
  transfer->cluster_id = cluster_id_;
  transfer->machine = &host_->machine();
  transfer->passes_fence = passes_fence;
  transfer->only_ends = only_ends;
  transfer->lanes = std::move(lanes);
  transfer->command = {.from = outbox_->shard(), .to = to, .transfer = transfer->number};
  if (MutantIs(Mutant::kTransferNumberedAnew) && channel->last_lane.empty()) {
    ++transfer->command.transfer;
  }
  channel->is_busy = true;
  ReadNextLane(transfer);
}

void OutboxDispatcher::ReadNextLane(const TransferPtr& transfer) {
  if (transfer->is_full || transfer->lanes.empty()) return Send(transfer);
  JobListQuery query;
  query.queue = std::move(transfer->lanes.front());
  transfer->lanes.pop_front();
  query.state = kHiddenState;
  // Storage still has the tombstones of the outbox entries before that.
  if (const QueueRecord* lane = host_->machine().FindQueue(query.queue)) {
    query.after = {lane->lane->arrived.micros(), kJobIdEnd};
  }
  query.limit = static_cast<uint32_t>(kItemsPerCommandMax - transfer->jobs.size());
  const auto& backoffs = channels_[transfer->command.to].backoffs;
  const auto backoff = backoffs.find(std::string(EndsOfLane(query.queue).target));
  if (backoff != backoffs.end()) query.limit = std::min(query.limit, backoff->second.entries_max);
  query.payload_bytes_max = kTransferBytesMax - transfer->bytes;
  query.with_notes = true;
  query.failures_max = EndsOfLane(query.queue).kind() == LaneKind::kResults ? 1 : kFailureSlots;
  query.stale = true;
  const Rejected* const rejected = FindWaitForRoom(channels_[transfer->command.to], query.queue);
  if (rejected == nullptr) return ReadLane(transfer, query);
  ReadLaneIfRoom(transfer, query, rejected->payload_bytes);
}

// The lane's refusal ends when any outbox entry leaves it. A member of a cancelled batch needs no
// room.
const OutboxDispatcher::Rejected* OutboxDispatcher::FindWaitForRoom(const Channel& channel,
                                                                    const std::string& lane) const {
  const auto found = channel.rejected.find(lane);
  if (found == channel.rejected.end() || MutantIs(Mutant::kDispatcherResendsBodies)) return nullptr;
  const QueueRecord* const record = host_->machine().FindQueue(lane);
  if (record == nullptr || !IsRejectedAsFull(record->lane->refusal)) return nullptr;
  const BatchNode* const batch =
      TravelQueries(host_->machine()).batches().Find(found->second.batch);
  return batch != nullptr && batch->row.cancel_requested ? nullptr : &found->second;
}

void OutboxDispatcher::ReadLaneIfRoom(const TransferPtr& transfer, const JobListQuery& query,
                                      uint64_t payload_bytes) {
  const std::string target(EndsOfLane(query.queue).target);
  const auto judge = [=, this](const TransferPtr& own, const QueueResult& found) {
    if (!found.status.ok()) return End(*own, /*has_failed=*/true);
    if (found.queues.empty() || MayEnter(found.queues.front(), payload_bytes)) {
      return ReadLane(own, query);
    }
    Channel& channel = channels_[own->command.to];
    Backoff& backoff = channel.backoffs[target];
    const int64_t now = loop_->MonotonicMicros();
    const uint64_t enqueued = found.queues.front().total_enqueued;
    const uint64_t before = std::exchange(backoff.target_enqueued, enqueued);
    if (before != 0 && before != enqueued) {
      backoff.contended_until_micros = now + 2 * kTargetRestMicrosMax;
    }
    if (now < backoff.contended_until_micros) backoff.rest_micros = 0;
    backoff.rest_micros = LongerRest(backoff.rest_micros, kTargetRestMicrosMax);
    backoff.until_micros = now + backoff.rest_micros;
    channel.last_lane = query.queue;
    own->has_left_out = true;
    ReadNextLane(own);
  };
  engine_->Ask(QueueQuery{.queue = target}, OnLoop(transfer, judge));
}

void OutboxDispatcher::ReadLane(const TransferPtr& transfer, const JobListQuery& query) {
  const auto pack = [this, transfer, lane = query.queue](JobListResult page,
                                                         std::vector<CarriedSteps> steps) {
    if (!IsCurrent(*transfer)) return;
    if (!page.status.ok()) return End(*transfer, /*has_failed=*/true);
    const size_t before = transfer->jobs.size();
    const absl::Status packed = transfer->Pack(EndsOfLane(lane), std::move(page), std::move(steps));
    transfer->packed.emplace_back(lane, transfer->command.arrivals.size());
    // A lane whose first outbox entry did not fit comes first next time.
    if (transfer->jobs.size() > before || !transfer->is_full)
      channels_[transfer->command.to].last_lane = lane;
    packed.ok() ? ReadNextLane(transfer) : End(*transfer, /*has_failed=*/true);
  };
  const auto listed = [this, query, pack](const TransferPtr& own, JobListResult page) {
    if (page.status.ok() && page.jobs.empty() && query.after != SetKey()) {
      // After a forced recovery, an outbox entry can remain although a later one has arrived.
      JobListQuery whole = query;
      whole.after = {};
      return ReadLane(own, whole);
    }
    if (std::ranges::none_of(page.jobs, MayCarrySteps, &JobView::job)) {
      return pack(std::move(page), {});
    }
    ReadCarriedSteps(engine_, loop_, std::move(page), pack);
  };
  engine_->Ask(query, OnLoop(transfer, listed));
}

void OutboxDispatcher::Send(const TransferPtr& transfer) {
  if (transfer->command.arrivals.empty() && !transfer->passes_fence) {
    return End(*transfer, /*has_failed=*/!transfer->has_left_out);
  }
  // A standby must not have a child without its parent's steps. After a failover the parent would
  // compute them again, perhaps with other values, and take the old child for its new call. Nor may
  // it have a cancel whose parent goes on.
  const DeliverCommand& command = transfer->command;
  const auto is_from_parent = [](const Arrival& each) { return each.job.role != JobRole::kPlain; };
  if (!host_->has_standbys() || command.to == command.from ||
      std::ranges::none_of(command.arrivals, is_from_parent)) {
    return Deliver(transfer);
  }
  AfterStandbys(transfer, command.from, [this, transfer] { Deliver(transfer); });
}

void OutboxDispatcher::Deliver(const TransferPtr& transfer) {
  const auto answered = [this](const TransferPtr& own, const ExecuteResult& result) {
    const bool is_known = result.status.ok() && result.outcome.code == OutcomeCode::kOk;
    if (MutantIs(is_known ? Mutant::kRepeatAcknowledgesAll : Mutant::kOutboxEntryGoesUnanswered)) {
      const auto& items = result.outcome.items;
      const auto refused = [](const ItemOutcome& item) { return item.code != OutcomeCode::kOk; };
      if (std::none_of(items.begin(), items.end(), refused)) {
        return Acknowledge(own, own->AllArrived());
      }
    }
    if (!is_known) return End(*own, /*has_failed=*/true);
    NoteRefusals(*own, result.outcome);
    const ShardId to = own->command.to;
    // A new leader's repeat shows only by its outcome, which is that of the first try.
    const bool skips = MutantIs(Mutant::kRepeatSkipsStandbys) &&
                       (channels_[to].rest_micros > 0 ||
                        result.outcome.items.size() != own->command.arrivals.size());
    // Within one log, the delivery precedes the acknowledgement anyway.
    if (!host_->has_standbys() || to == own->command.from || skips) {
      return Acknowledge(own, result.outcome);
    }
    AfterStandbys(own, to, [this, own, outcome = result.outcome] { Acknowledge(own, outcome); });
  };
  engine_->Execute({.request = {}, .body = transfer->command}, OnLoop(transfer, answered),
                   kNoClient);
}

void OutboxDispatcher::NoteRefusals(const Transfer& transfer, const Outcome& delivered) {
  Channel& channel = channels_[transfer.command.to];
  auto& backoffs = channel.backoffs;
  // An outbox entry whose target is missing leaves its lane too, so the others need not wait.
  const auto arrived = [](const ItemOutcome& item) {
    return item.code == OutcomeCode::kOk || item.code == OutcomeCode::kQueueNotFound;
  };
  if (backoffs.empty() && std::all_of(delivered.items.begin(), delivered.items.end(), arrived)) {
    return;
  }
  absl::flat_hash_map<JobId, std::pair<std::string_view, const Arrival*>> sent;
  size_t place = 0;
  for (const auto& [lane, end] : transfer.packed) {
    for (; place < end; ++place) {
      const Arrival& arrival = transfer.command.arrivals[place];
      sent[arrival.entry.job] = {lane, &arrival};
    }
  }
  const int64_t now = loop_->MonotonicMicros();
  for (const ItemOutcome& item : delivered.items) {
    const auto found = sent.find(item.job);
    if (found == sent.end()) {
      // It was in an earlier try of this transfer, and may be another lane's new first outbox
      // entry.
      if (!arrived(item)) channel.rejected.clear();
      continue;
    }
    const auto [lane, arrival] = found->second;
    const std::string name(EndsOfLane(lane).target);
    if (!arrived(item)) {
      const auto bytes = static_cast<int64_t>(arrival->job.payload.size());
      channel.rejected[std::string(lane)] = {arrival->job.payload.size(), arrival->batch};
      Backoff& backoff = backoffs[name];
      const int64_t longer = IsRejectedAsFull(item.code)
                                 ? 0
                                 : std::min(bytes * kTargetRestMicrosPerByte, kLongerRestMicrosMax);
      backoff.rest_micros = LongerRest(backoff.rest_micros, kTargetRestMicrosMax + longer);
      backoff.until_micros = now + backoff.rest_micros;
      backoff.entries_max = backoff.entries_max / 2 + 1;
      backoff.refused_lane = lane;
    } else if (const auto backoff = backoffs.find(name); backoff != backoffs.end()) {
      backoff->second.rest_micros = 0;
      backoff->second.target_enqueued = 0;
      if (++backoff->second.entries_max >= kItemsPerCommandMax) backoffs.erase(backoff);
    }
  }
}

void OutboxDispatcher::AfterStandbys(const TransferPtr& transfer, ShardId shard,
                                     std::function<void()> then) {
  // Of a patient and an urgent barrier, the first to end counts.
  const auto next = std::make_shared<std::function<void()>>(std::move(then));
  const auto passed = [this, next](const TransferPtr& own, const QueryStatus& barrier) {
    const std::function<void()> go_on = std::exchange(*next, nullptr);
    if (go_on == nullptr) return;
    channels_[own->command.to].hurry = nullptr;
    barrier.status.ok() ? go_on() : End(*own, /*has_failed=*/true);
  };
  const auto hurry = [this, transfer, shard, passed] {
    engine_->Ask(StandbyBarrierQuery{.shard = shard, .is_urgent = true}, OnLoop(transfer, passed));
  };
  if (IsFillingUp(*outbox_)) return hurry();
  channels_[transfer->command.to].hurry = hurry;
  engine_->Ask(StandbyBarrierQuery{.shard = shard}, OnLoop(transfer, passed));
}

void OutboxDispatcher::Acknowledge(const TransferPtr& transfer, const Outcome& delivered) {
  AcknowledgeCommand command = {.to = transfer->command.to,
                                .transfer = transfer->number,
                                .answered = delivered.number.transfer()};
  command.receipts.reserve(delivered.items.size());
  for (const ItemOutcome& item : delivered.items) {
    command.receipts.push_back({{.job = item.job, .departure = item.due}, item.code});
  }
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = std::move(command)});
  submission.done = OnLoop(transfer, [this](const TransferPtr& own, const ExecuteResult& result) {
    End(*own, !result.status.ok() || result.outcome.code != OutcomeCode::kOk);
  });
  host_->Submit(std::move(submission));
}

void OutboxDispatcher::End(const Transfer& transfer, bool has_failed) {
  Channel& channel = channels_[transfer.command.to];
  channel.is_busy = false;
  channel.only_ends = has_failed && !transfer.only_ends;
  channel.rest_micros = has_failed ? LongerRest(channel.rest_micros, kChannelRestMicrosMax) : 0;
  channel.until_micros = loop_->MonotonicMicros() + channel.rest_micros;
  absl::erase_if(channel.backoffs,
                 [this](const auto& entry) { return !outbox_->HasOutboxEntriesFor(entry.first); });
  absl::erase_if(channel.rejected, [this](const auto& entry) {
    const QueueRecord* const lane = host_->machine().FindQueue(entry.first);
    return lane == nullptr || lane->lane->refusal == OutcomeCode::kOk;
  });
  LookIn(0);
}

}  // namespace holdfast
