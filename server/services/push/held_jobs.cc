#include "server/services/push/held_jobs.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// Jobs that were reserved ahead go back if their receiver has become slow.
constexpr int64_t kUnsentMicrosMax = 1'000'000;

size_t PayloadLimitOf(const Engine& engine) {
  const size_t limit = engine.Info().payload_size_bytes_max;
  return limit == 0 ? kBodyBytesMax : limit;
}

}  // namespace

HeldJobs::HeldJobs(Parts parts)
    : parts_(std::move(parts)),
      report_bytes_max_(PayloadLimitOf(*parts_.engine)),
      order_({.is_held =
                  [this](const Job& job) {
                    return jobs_.contains({job.id, job.token});
                  },
              .count_cold = std::bind_front(&HeldJobs::CountCold, this)}) {}

void HeldJobs::Add(TakenJob taken, std::shared_ptr<const PushRoute> route) {
  const auto job = std::make_shared<HeldJob>(std::move(taken), std::move(route));
  const PushMoment at = parts_.moment();
  if (!jobs_.emplace(KeyOf(*job), Held{.job = job, .since_micros = at.micros}).second) return;
  parts_.shares->Add(job->job().payload_size_bytes, &load_);
  parts_.board->CountHeld(1);
  order_.Add(job.get());
  Advance(job.get(), at);
}

void HeldJobs::Drop(HeldJob* job) {
  const auto found = jobs_.find(KeyOf(*job));
  if (found == jobs_.end()) return;
  order_.Remove(*job);
  job->Abandon();
  parts_.shares->Remove(job->job().payload_size_bytes, &load_);
  parts_.board->CountHeld(-1);
  jobs_.erase(found);
}

// Only a job that owes an ordered copy comes here after it was touched. A hold raises the
// revision, which could let the late entry of a job that follows another succeed.
void HeldJobs::Return(HeldJob* job, const PushMoment& at) {
  if (job->stage().has_lease() && !job->IsUntouched() && !job->turn().follows) {
    parts_.intake->HoldGroup(job->job(), GroupHoldFor(job->job(), at));
  } else if (job->stage().has_lease()) {
    parts_.intake->GiveBack(job->job());
  }
  Drop(job);
}

// An entry in flight may have ended its job.
uint64_t HeldJobs::CountCold(const Machine& machine, GroupId group) const {
  return static_cast<uint64_t>(std::ranges::count_if(jobs_, [&](const auto& entry) {
    const HeldJob& held = *entry.second.job;
    return held.job().group == group && held.stage().has_lease() && !held.has_entry() &&
           !machine.IsJobKnown(held.job().id) && machine.IsAlive(held.job());
  }));
}

void HeldJobs::PassTurns(const CopyOrder::Scene& scene, const PushMoment& at) {
  while (order_.is_due()) {
    const CopyOrder::Turns turns = order_.PassTurns(scene);
    for (const CopyOrder::Jobs& chain : turns.chains) BeginChain(chain, at);
    for (const JobPtr& job : turns.closed) Advance(job.get(), at);
  }
}

// The chain ends early at a job that finds no room, or needs several entries.
void HeldJobs::BeginChain(const CopyOrder::Jobs& chain, const PushMoment& at) {
  for (size_t i = 0; i < chain.size(); ++i) {
    LeaseRef next;
    const bool is_last = i + 1 == chain.size();
    if (!is_last) next = {chain[i + 1]->job().id, chain[i + 1]->job().token};
    chain[i]->GiveTurn(/*follows=*/i > 0, next);
    Advance(chain[i].get(), at);
    if (!is_last && !chain[i]->turn().is_passed) return order_.Recheck(*chain[i]);
  }
}

std::vector<HeldJobs::JobPtr> HeldJobs::All() const {
  std::vector<JobPtr> all;
  all.reserve(jobs_.size());
  for (const auto& [key, held] : jobs_) all.push_back(held.job);
  return all;
}

void HeldJobs::Advance(HeldJob* job, const PushMoment& at, HeldJob::Repeats repeats) {
  if (job->stage().is_abandoned()) return;
  job->JoinLines(at, repeats);
  if (job->has_entry()) return;
  if (job->OwesCopy() && !job->IsBusy()) {
    if (job->stage().is_closed()) Return(job, at);
    return;
  }
  // While another subscriber wants jobs, this one would come back at once. It is put aside then.
  if (!job->IsBusy() && job->IsUntouched() &&
      (job->stage().is_closed() || (job->route().Demand(at) == 0 && !job->IsDone()))) {
    return Return(job, at);
  }
  const std::optional<PushEntry> entry = job->BeginEntry(at, report_bytes_max_);
  if (!entry.has_value()) {
    if (job->IsBusy()) return;
    // In unicast, a queue that can get no copy leaves the job to the next one.
    return job->OwesCopy() ? Advance(job, at) : Drop(job);
  }
  auto answered = [this, own = job->shared_from_this(), step = entry->step,
                   has_follow_ups = !entry->follow_ups.empty()](const ExecuteResult& result) {
    OnEntry(own, step, has_follow_ups, result);
  };
  parts_.engine->Execute({.request = {}, .body = job->CommandOf(*entry)},
                         parts_.calls->Await(std::move(answered)), kNoClient);
}

void HeldJobs::OnEntry(const JobPtr& job, PushStep step, bool has_follow_ups,
                       const ExecuteResult& result) {
  const PushMoment at = parts_.moment();
  const OutcomeCode code = result.outcome.code;
  order_.Recheck(*job);
  if (code == OutcomeCode::kOutboxFull ||
      (has_follow_ups && absl::IsResourceExhausted(result.status))) {
    job->EntryLackedRoom(at);
  } else if (!result.status.ok()) {
    absl::IsUnknown(result.status) ? job->EntryInDoubt() : job->EntryRefused();
    return OnFailedCall(job.get(), at);
  } else if (code == OutcomeCode::kOk) {
    parts_.board->CountStep(step, job->EntryLogged(at));
    if (step == PushStep::kDone && job->IsUnmatched())
      parts_.board->CountUnmatched(job->job().queue);
    if (step != PushStep::kNote) return Drop(job.get());
  } else if (code == OutcomeCode::kRecordChanged) {
    return Reread(job);
  } else if (code == OutcomeCode::kLeaseInvalid && EndsPushLease(step)) {
    job->EntryRefused();
    job->LoseLease();
  } else {
    return Drop(job.get());
  }
  Advance(job.get(), at);
}

void HeldJobs::OnFailedCall(HeldJob* job, const PushMoment& at) {
  if (at.micros >= patience_end_) Drop(job);
}

void HeldJobs::Reread(const JobPtr& job) {
  auto answered = [this, job](const JobResult& result) {
    const PushMoment at = parts_.moment();
    if (!result.status.ok()) {
      job->EntryRefused();
      return OnFailedCall(job.get(), at);
    }
    if (result.jobs.empty() || result.jobs.front().job.token != job->job().token) {
      return Drop(job.get());
    }
    job->Merge(result.jobs.front());
    order_.Recheck(*job);
    Advance(job.get(), at);
  };
  parts_.engine->Ask(JobQuery{.job = job->job().id, .with_note = true, .with_payload = false},
                     parts_.calls->Await(std::move(answered)));
}

void HeldJobs::LoseLease(const LeaseRef& lease) {
  const auto found = jobs_.find({lease.job, lease.token});
  if (found == jobs_.end()) return;
  const JobPtr job = found->second.job;
  job->LoseLease();
  Advance(job.get(), parts_.moment());
}

void HeldJobs::CloseAll() {
  const PushMoment at = parts_.moment();
  for (const JobPtr& job : All()) {
    job->Close();
    Advance(job.get(), at);
  }
}

void HeldJobs::OutdateAll() {
  for (const auto& [key, held] : jobs_) held.job->Outdate();
}

void HeldJobs::Review() {
  const PushMoment at = parts_.moment();
  CloseStale(at);
  for (const JobPtr& job : All()) {
    if (parts_.is_stopped(*job, at)) job->Close();
    Advance(job.get(), at, HeldJob::Repeats::kYes);
  }
  RenewLeases(at);
}

// All unsent jobs go back together, or the later ones would pass the earlier ones.
void HeldJobs::CloseStale(const PushMoment& at) {
  const auto stale = std::ranges::find_if(jobs_, [&at](const auto& entry) {
    const Held& held = entry.second;
    return at.micros - held.since_micros > kUnsentMicrosMax && held.job->IsUntouched();
  });
  if (stale == jobs_.end() || stale->second.job->route().Demand(at) > 0) return;
  for (const auto& [key, held] : jobs_) {
    if (held.job->IsUntouched()) held.job->Close();
  }
}

void HeldJobs::RenewLeases(const PushMoment& at) {
  if (is_renewing_) return;
  std::vector<JobPtr> due;
  TouchCommand touch;
  for (const auto& [key, held] : jobs_) {
    const Job& job = held.job->job();
    const LogDuration used = job.current_lease - (job.due - at.now);
    if (!held.job->stage().has_lease() || 2 * used.micros() < kLeaseMargin.micros()) continue;
    touch.leases.push_back({job.id, job.token});
    due.push_back(held.job);
    if (due.size() == kItemsPerCommandMax) break;
  }
  if (due.empty()) return;
  is_renewing_ = true;
  auto answered = [this, due = std::move(due)](const ExecuteResult& result) {
    is_renewing_ = false;
    const auto& items = result.outcome.items;
    for (size_t i = 0; i < std::min(items.size(), due.size()); ++i) {
      items[i].code == OutcomeCode::kOk ? due[i]->Renew(items[i].due) : due[i]->LoseLease();
    }
  };
  parts_.engine->Execute({.request = {}, .body = std::move(touch)},
                         parts_.calls->Await(std::move(answered)), kNoClient);
}

}  // namespace holdfast
