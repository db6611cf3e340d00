#include "server/services/outbox/child_canceller.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_views.h"
#include "queue/model/workflow.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/open_calls.h"
#include "server/engine/shard/pacing/submission.h"
#include "server/engine/step_scan.h"

namespace holdfast {
namespace {

constexpr int64_t kCancellerRestMicros = 200'000;
constexpr LogDuration kStoppingReviewPeriod = LogDuration::Seconds(60);
constexpr size_t kCleanupBytesPerCommand = 1 << 20;

}  // namespace

struct ChildCanceller::Round {
  JobListQuery query;
  bool is_review = false;
  std::vector<JobView> parents;
  size_t taken = 0;  // the parents that are in `command`
  CancelChildrenCommand command;
  std::vector<std::string> follow_ups;
  size_t cleanup_bytes = 0;
  // Of the next parent.
  OpenCalls calls;
  std::string cleanup;

  absl::Status TakeSteps(const std::vector<std::string>& rows) {
    RETURN_IF_ERROR(calls.Add(rows));
    for (const std::string& row : rows) {
      if (KindOfStep(StepOfRow(row)) == StepKind::kOnAbort) cleanup = DecodeStepRow(row)->cleanup;
    }
    return absl::OkStatus();
  }

  // False if the command is full, with or without this parent.
  bool TakeParent(const Job& parent) {
    const std::vector<OpenCalls::Call> open = calls.Open();
    // A child that has reported its end may have been sent again.
    std::vector<OpenCalls::Call> wanted = parent.kin.has_strays != 0 ? calls.All() : open;
    if (taken > 0 && follow_ups.size() + wanted.size() > kItemsPerCommandMax) return false;
    if (wanted.size() >= kFollowUpsMax) wanted.resize(kFollowUpsMax - parent.flow.has_on_abort);
    const bool waits = parent.flow.awaits_descendants != 0 && !open.empty() && !is_review;
    JobSpec spec;
    if (waits) spec.priority = kAwaitedCancelPriority;
    for (const OpenCalls::Call& call : wanted) {
      follow_ups.push_back(EncodeChild(JobRole::kCancel, call.queue, parent.id, call.name, spec));
    }
    if (waits) {
      command.waits.push_back({parent.id, calls.rows(), static_cast<uint32_t>(open.size())});
    } else {
      command.parents.push_back(parent.id);
      if (parent.flow.has_on_abort != 0 && !cleanup.empty()) {
        cleanup_bytes += follow_ups.emplace_back(cleanup).size();
      }
    }
    calls = {};
    cleanup.clear();
    ++taken;
    return cleanup_bytes < kCleanupBytesPerCommand;
  }
};

void ChildCanceller::OnLeaderStart() {
  outbox_ = &TravelQueries(host_->machine()).outbox();
  LookIn(0);
}

bool ChildCanceller::IsReviewDue() const {
  return !outbox_->stopping_lanes().empty() && host_->Now() >= next_review_;
}

void ChildCanceller::LookIn(int64_t micros) {
  if (outbox_ == nullptr || is_in_round_) return;
  if (!outbox_->ending_lanes().empty() || IsReviewDue()) {
    is_in_round_ = true;
    loop_->RunAt(loop_->MonotonicMicros() + micros, [this] { ListParents(NextRound()); });
  } else if (!outbox_->stopping_lanes().empty()) {
    review_timer_.Set(loop_, loop_->MonotonicMicros() + kStoppingReviewPeriod.micros(),
                      [this] { LookIn(0); });
  }
}

void ChildCanceller::EndRound(int64_t rest_micros) {
  is_in_round_ = false;
  LookIn(rest_micros);
}

ChildCanceller::RoundPtr ChildCanceller::NextRound() {
  if (outbox_ == nullptr) return nullptr;
  auto round = std::make_shared<Round>();
  JobListQuery& query = round->query;
  query.state = kHiddenState;
  query.limit = kItemsPerCommandMax;
  query.stale = true;
  if (IsReviewDue()) {
    const auto next = outbox_->stopping_lanes().upper_bound(reviewed_lane_);
    round->is_review = next != outbox_->stopping_lanes().end();
    query.queue = reviewed_lane_ = round->is_review ? *next : "";
    if (round->is_review) return round;
    next_review_ = host_->Now() + kStoppingReviewPeriod;
  }
  const auto& lanes = outbox_->ending_lanes();
  if (lanes.empty()) return nullptr;
  const auto next = lanes.upper_bound(last_lane_);
  query.queue = last_lane_ = next == lanes.end() ? *lanes.begin() : *next;
  // Storage still has the tombstones of the parents before that.
  query.after = {host_->machine().FindQueue(last_lane_)->lane->arrived.micros(), kJobIdEnd};
  return round;
}

void ChildCanceller::ListParents(const RoundPtr& round) {
  if (outbox_ == nullptr || round == nullptr) return EndRound(0);
  engine_->Ask(round->query, [this, round, now = host_->Now()](JobListResult page) {
    std::erase_if(page.jobs, [&](const JobView& view) {
      return round->is_review && now < AsOutboxEntry(view.job).departure() + kStoppingLongest;
    });
    loop_->Post([this, round, parents = std::move(page.jobs)]() mutable {
      // A review can release a parent that has just returned to this lane, before earlier ones.
      if (parents.empty() && std::exchange(round->query.after, {}) != SetKey()) {
        return ListParents(round);
      }
      if (parents.empty()) return EndRound(round->is_review ? 0 : kCancellerRestMicros);
      round->parents = std::move(parents);
      ReadSteps(round);
    });
  });
}

void ChildCanceller::ReadSteps(const RoundPtr& round) {
  if (outbox_ == nullptr) return EndRound(0);
  const auto done = [this, round](const absl::Status& /*status*/, const Job* parent) {
    if (outbox_ == nullptr || parent == nullptr) return EndRound(kCancellerRestMicros);
    if (round->TakeParent(*parent) && round->taken < round->parents.size()) return ReadSteps(round);
    Send(*round);
  };
  const JobId parent = round->parents[round->taken].job.id;
  ScanSteps({.engine = engine_,
             .loop = loop_,
             .query = {.job = parent, .stale = true, .with_outbox_entry = true},
             .take = [round](const auto& rows) { return round->TakeSteps(rows); },
             .done = done});
}

void ChildCanceller::Send(const Round& round) {
  CancelChildrenCommand command = round.command;
  for (const std::string& job : round.follow_ups) {
    command.follow_ups.push_back(DecodeAddressedJob(job).value());
  }
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = std::move(command)});
  submission.done = [this](const ExecuteResult& result) {
    const bool is_done = result.status.ok() && result.outcome.code == OutcomeCode::kOk;
    EndRound(is_done ? 0 : kCancellerRestMicros);
  };
  host_->Submit(std::move(submission));
}

}  // namespace holdfast
