#include "server/services/outbox/child_canceller.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/open_calls.h"
#include "server/engine/shard/pacing/submission.h"

namespace holdfast {
namespace {

constexpr int64_t kCancellerRestMicros = 200'000;

}  // namespace

struct ChildCanceller::Round {
  std::vector<JobView> parents;
  size_t taken = 0;  // the parents whose cancels are in `cancels`
  std::vector<std::string> cancels;
  OpenCalls calls;  // of the next parent

  // False if the next parent's cancels do not fit beside the earlier ones.
  bool TakeParent() {
    const Job& parent = parents[taken].job;
    // A child that has reported its end may have been sent again.
    std::vector<OpenCalls::Call> wanted = parent.kin.has_strays != 0 ? calls.All() : calls.Open();
    if (taken > 0 && cancels.size() + wanted.size() > kItemsPerCommandMax) return false;
    if (wanted.size() > kFollowUpsMax) wanted.resize(kFollowUpsMax);
    for (const OpenCalls::Call& call : wanted) {
      cancels.push_back(EncodeChild(JobRole::kCancel, call.queue, parent.id, call.name));
    }
    calls = {};
    ++taken;
    return true;
  }
};

void ChildCanceller::OnLeaderStart() {
  outbox_ = &TravelQueries(host_->machine()).outbox();
  LookIn(0);
}

void ChildCanceller::LookIn(int64_t micros) {
  if (outbox_ == nullptr || outbox_->ending_lanes().empty()) return;
  if (std::exchange(is_in_round_, true)) return;
  loop_->RunAt(loop_->MonotonicMicros() + micros, [this] { ListParents(); });
}

void ChildCanceller::EndRound(int64_t rest_micros) {
  is_in_round_ = false;
  LookIn(rest_micros);
}

void ChildCanceller::ListParents() {
  if (outbox_ == nullptr || outbox_->ending_lanes().empty()) return EndRound(0);
  const auto& lanes = outbox_->ending_lanes();
  const auto next = lanes.upper_bound(last_lane_);
  last_lane_ = next == lanes.end() ? *lanes.begin() : *next;
  // Storage still has the tombstones of the parents before that.
  const LogTime gone = host_->machine().FindQueue(last_lane_)->lane->arrived;
  const JobListQuery query = {.queue = last_lane_,
                              .state = kHiddenState,
                              .after = {gone.micros(), kJobIdEnd},
                              .limit = kItemsPerCommandMax,
                              .stale = true};
  engine_->Ask(query, [this](JobListResult page) {
    loop_->Post([this, parents = std::move(page.jobs)]() mutable {
      if (parents.empty()) return EndRound(kCancellerRestMicros);
      const auto round = std::make_shared<Round>();
      round->parents = std::move(parents);
      ReadSteps(round);
    });
  });
}

void ChildCanceller::ReadSteps(const RoundPtr& round) {
  if (outbox_ == nullptr) return EndRound(0);
  const StepListQuery query = {.job = round->parents[round->taken].job.id,
                               .first = round->calls.rows(),
                               .stale = true,
                               .with_outbox_entry = true};
  engine_->Ask(query, [this, round](StepListResult page) {
    loop_->Post([this, round, page = std::move(page)] { TakeSteps(round, page); });
  });
}

void ChildCanceller::TakeSteps(const RoundPtr& round, const StepListResult& page) {
  if (outbox_ == nullptr || page.jobs.empty() || !round->calls.Add(page.step_rows).ok()) {
    return EndRound(kCancellerRestMicros);
  }
  if (round->calls.rows() < page.jobs.front().job.kin.steps) return ReadSteps(round);
  if (round->TakeParent() && round->taken < round->parents.size()) return ReadSteps(round);
  Send(*round);
}

void ChildCanceller::Send(const Round& round) {
  CancelChildrenCommand command;
  for (size_t i = 0; i < round.taken; ++i) command.parents.push_back(round.parents[i].job.id);
  // A command is encoded from these bytes alone.
  for (const std::string& cancel : round.cancels) command.follow_ups.push_back({.bytes = cancel});
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = std::move(command)});
  submission.done = [this](const ExecuteResult& result) {
    const bool is_done = result.status.ok() && result.outcome.code == OutcomeCode::kOk;
    EndRound(is_done ? 0 : kCancellerRestMicros);
  };
  host_->Submit(std::move(submission));
}

}  // namespace holdfast
