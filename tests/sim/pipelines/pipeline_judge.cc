#include "tests/sim/pipelines/pipeline_judge.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/pipelines/pipeline_plan.h"
#include "tests/sim/travel/batch_judge.h"

namespace holdfast::sim {
namespace {

constexpr char kOnlyExchanges[] = "only exchanges pass a full disk";
constexpr uint64_t kDiskGrowthBytesMax = 1024;
constexpr uint64_t kLargeBodyBytesMin = 8192;
// A lost response repeats a command, and so does a late election.
constexpr int kRejectionsLoggedMax = 3;

bool IsLatePayload(std::string_view payload) {
  return PipelineBody::Parse(DecodePayload(payload).value().body).is_late;
}

bool ReplacesItsJob(const CompleteCommand& command) {
  return command.mode == CompleteMode::kDelete && command.follow_ups.size() == 1;
}

uint64_t FollowUpBytesOf(const CompleteCommand& command) {
  uint64_t bytes = 0;
  for (const AddressedJob& job : command.follow_ups) bytes += job.payload.size();
  return bytes;
}

bool PassesFullDisk(const CompleteCommand& command, uint64_t payload_bytes) {
  return command.follow_ups.empty() ||
         (ReplacesItsJob(command) &&
          FollowUpBytesOf(command) <= payload_bytes + kDiskGrowthBytesMax);
}

std::string DescribePlace(JobId id, const TravelJudge::Place& place) {
  return absl::StrCat("job ", id.value(), " in state ", static_cast<int>(place.row.state), " of ",
                      place.queue, place.target.empty() ? "" : ", for ", place.target);
}

}  // namespace

// --- Safety.

void PipelineJudge::Judge(const AppliedCommand& command) {
  const auto& places = parts_.travel->places();
  const CommandBody& body = command.decoded.command.body;
  std::string exempt;  // the queue whose follow-ups may pass its caps
  const auto* const complete = std::get_if<CompleteCommand>(&body);
  if (complete != nullptr && places.contains(complete->held.job)) {
    const std::string& queue = places.at(complete->held.job).queue;
    if (!parts_.travel->HasRoom(queue, queue)) exempt = queue;
    JudgeComplete(command, *complete);
  }
  std::vector<JobId> added;
  for (const AppliedCommand::JobChange& change : command.jobs) {
    if (!places.contains(change.id)) added.push_back(change.id);
  }
  parts_.travel->Judge(command);
  if (command.outcome.replayed) return;
  const bool replaces = std::ranges::any_of(command.outcome.items, &ItemOutcome::replaced);
  for (const JobId id : added) {
    const auto found = places.find(id);
    if (found == places.end() || !found->second.is_queued()) continue;
    if (found->second.queue != exempt && !replaces) JudgeCaps(found->second);
  }
  for (const Grant& grant : command.outcome.grants) {
    if (places.contains(grant.job.id)) JudgeHandOut(places.at(grant.job.id));
  }
  JudgeDisk(command);
  CountRejections(command);
}

void PipelineJudge::JudgeComplete(const AppliedCommand& command,
                                  const CompleteCommand& complete) const {
  if (command.outcome.replayed || command.outcome.code != OutcomeCode::kOk) return;
  if (complete.follow_ups.empty()) return;
  const Place& held = parts_.travel->places().at(complete.held.job);
  RunStats& stats = parts_.client->stats();
  if (parts_.limits->ExceedsQuota(1, FollowUpBytesOf(complete))) ++stats.quota_exchanges;
  if (!parts_.limits->IsFull(command.shard) || !IsLatePayload(complete.follow_ups[0].payload))
    return;
  ++stats.disk_exchanges;
  parts_.client->Expect(PassesFullDisk(complete, held.row.payload_size_bytes), kOnlyExchanges,
                        DescribePlace(complete.held.job, held));
}

// Only a late body shows that its command met a closed gate.
void PipelineJudge::JudgeDisk(const AppliedCommand& command) const {
  if (!parts_.limits->IsFull(command.shard)) return;
  parts_.client->Expect(std::ranges::none_of(command.decoded.payloads, IsLatePayload),
                        kOnlyExchanges, "an enqueue is logged");
  const auto* const deliver = std::get_if<DeliverCommand>(&command.decoded.command.body);
  if (deliver == nullptr || parts_.limits->IsFull(deliver->from)) return;
  for (const Arrival& arrival : deliver->arrivals) {
    parts_.client->Expect(!IsLatePayload(arrival.job.payload), kOnlyExchanges,
                          "a transfer from a shard with room is logged");
  }
}

void PipelineJudge::JudgeCaps(const Place& added) const {
  const QueueOptions& options = parts_.travel->OptionsOf(added.queue);
  const Load load = LoadOf(added.queue);
  const bool is_too_large =
      options.max_bytes != 0 && added.row.payload_size_bytes > options.max_bytes;
  const bool fits =
      (options.max_jobs == 0 || load.jobs <= options.max_jobs) &&
      (options.max_bytes == 0 || is_too_large || load.payload_bytes <= options.max_bytes);
  const bool is_set_aside = added.row.is_oversized && added.row.state == JobState::kBuried;
  if (added.row.is_oversized) ++parts_.client->stats().oversized_arrivals;
  parts_.client->Expect(fits && is_too_large == is_set_aside, "caps are exact",
                        absl::StrCat(DescribePlace(added.row.id, added), " makes ", load.jobs,
                                     " jobs of ", load.payload_bytes, " bytes"));
}

void PipelineJudge::JudgeHandOut(const Place& granted) const {
  parts_.client->Expect(!WaitsForGroup(granted),
                        "an ordered group runs one job at a time, in order",
                        DescribePlace(granted.row.id, granted));
}

void PipelineJudge::CountRejections(const AppliedCommand& command) {
  const CommandBody& body = command.decoded.command.body;
  const auto count = [this](JobId job) {
    parts_.client->Expect(!is_healed_ || ++rejections_[job] <= kRejectionsLoggedMax,
                          "a wait logs no bodies", absl::StrCat("job ", job.value()));
  };
  if (!command.jobs.empty() && !std::holds_alternative<TouchCommand>(body)) {
    ++changes_;
    rejections_.clear();
  }
  if (const auto* const complete = std::get_if<CompleteCommand>(&body)) {
    const bool is_large = FollowUpBytesOf(*complete) >= kLargeBodyBytesMin;
    if (is_large && command.outcome.code == OutcomeCode::kOutboxFull) count(complete->held.job);
  }
  const auto* const deliver = std::get_if<DeliverCommand>(&body);
  if (deliver == nullptr) return;
  for (const Arrival& arrival : deliver->arrivals) {
    arrival_bytes_[arrival.entry.job] = arrival.job.payload.size();
  }
  for (const ItemOutcome& item : command.outcome.items) {
    if (item.code != OutcomeCode::kOk) count(item.job);
  }
}

// --- Progress.

PipelineJudge::Load PipelineJudge::LoadOf(const std::string& queue) const {
  Load load;
  for (const auto& [id, place] : parts_.travel->places()) {
    if (!place.is_queued() || place.queue != queue) continue;
    ++load.jobs;
    if (place.row.is_oversized) continue;
    load.payload_bytes += place.row.payload_size_bytes;
    load.counted_bytes += CountedBytesOf(place.row);
  }
  return load;
}

bool PipelineJudge::WaitsForGroup(const Place& job) const {
  const QueueOptions& options = parts_.travel->OptionsOf(job.queue);
  uint64_t running = 0;
  for (const auto& [id, other] : parts_.travel->places()) {
    if (job.group.empty() || &other == &job || !other.is_queued()) continue;
    if (other.queue != job.queue || other.group != job.group) continue;
    if (other.row.state == JobState::kReserved) ++running;
    if (options.group_failure != GroupFailure::kNext && WaitsForRetry(other.row)) return true;
    if (options.group_failure == GroupFailure::kStop && other.row.state == JobState::kBuried)
      return true;
  }
  return options.group_max_reserved != 0 && running >= options.group_max_reserved;
}

bool PipelineJudge::IsDiskFull(std::string_view queue) const {
  return parts_.limits->IsFull(ShardOfQueue(queue, parts_.shards));
}

bool PipelineJudge::IsOutboxBlocked(const std::string& queue, std::string_view target) const {
  const auto is_for_target = [&](const auto& entry) {
    return entry.second.target == target &&
           ShardOfQueue(entry.second.queue, parts_.shards) == ShardOfQueue(queue, parts_.shards);
  };
  return !parts_.travel->HasRoom(queue, target) &&
         std::ranges::any_of(parts_.travel->places(), is_for_target);
}

bool PipelineJudge::IsCompleteBlocked(const PipelineWorkers::Task& task) const {
  const CompleteCommand& command = task.complete;
  if (IsDiskFull(task.queue) && !PassesFullDisk(command, task.payload_bytes)) return true;
  uint64_t jobs = command.follow_ups.size();
  uint64_t bytes = FollowUpBytesOf(command);
  if (ReplacesItsJob(command)) {
    jobs = 0;
    bytes -= std::min(bytes, task.payload_bytes);
  }
  return parts_.limits->ExceedsQuota(jobs, bytes) ||
         std::ranges::any_of(command.follow_ups, [&](const AddressedJob& job) {
           return job.queue != task.queue && IsOutboxBlocked(task.queue, job.queue);
         });
}

bool PipelineJudge::IsLaneBlocked(const Place& outbox_entry) const {
  // It may have arrived already: a full disk also rejects the repeat of a transfer.
  if (IsDiskFull(outbox_entry.target) && !IsDiskFull(outbox_entry.queue)) return true;
  const Place* first = &outbox_entry;
  for (const auto& [id, other] : parts_.travel->places()) {
    const bool is_beside = other.queue == outbox_entry.queue && other.target == outbox_entry.target;
    if (is_beside && other.departure < first->departure) first = &other;
  }
  if (outbox_entry.is_spent || first->is_spent || first->member.is_batch_cancelled()) return false;
  const QueueOptions& options = parts_.travel->OptionsOf(outbox_entry.target);
  const Load load = LoadOf(outbox_entry.target);
  if (options.max_jobs != 0 && load.jobs >= options.max_jobs) return true;
  // No run reaches the allowance for oversized jobs.
  const auto bytes = arrival_bytes_.find(first->row.id);
  return bytes != arrival_bytes_.end() && bytes->second <= options.max_bytes &&
         load.counted_bytes + bytes->second > options.max_bytes;
}

bool PipelineJudge::IsLastingWait(const Place& place) const {
  const Job& row = place.row;
  if (!place.target.empty()) return IsLaneBlocked(place);
  if (place.is_spent || place.is_cancelled || place.member.is_batch_cancelled()) return false;
  const QueueOptions& options = parts_.travel->OptionsOf(place.queue);
  if (row.state == JobState::kBuried) {
    return !row.awaits_outbox || IsOutboxBlocked(place.queue, options.dead_letter_queue);
  }
  if (row.state == JobState::kReserved) {
    const PipelineWorkers::Task* const task = parts_.workers->FindWait({row.id, row.token});
    return task != nullptr && IsCompleteBlocked(*task);
  }
  if (row.state == JobState::kDelayed || row.expires != LogTime::Never()) return false;
  const auto running = std::ranges::count_if(parts_.travel->places(), [&place](const auto& entry) {
    const Place& other = entry.second;
    return other.is_queued() && other.queue == place.queue &&
           other.row.state == JobState::kReserved;
  });
  return WaitsForGroup(place) || parts_.workers->AllSkip(place.queue) ||
         (options.max_reserved != 0 && static_cast<uint64_t>(running) >= options.max_reserved);
}

std::string PipelineJudge::FindMovableWork() const {
  for (const auto& [id, place] : parts_.travel->places()) {
    if (!IsLastingWait(place)) return DescribePlace(id, place) + " does not move";
  }
  const BatchJudge::Batch* const batch = parts_.travel->batches().Owing(
      [this](const BatchJudge::Batch& owing, const std::string& target) {
        return IsOutboxBlocked(owing.queue, target);
      });
  return batch == nullptr ? "" : batch->name + " has ended without its follow-ups";
}

}  // namespace holdfast::sim
