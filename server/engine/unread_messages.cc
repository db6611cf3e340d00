#include "server/engine/unread_messages.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"

namespace holdfast {

UnreadMessages::UnreadMessages(std::vector<uint32_t> rows, uint32_t seen_steps)
    : named_(std::move(rows)), seen_steps_(seen_steps) {}

absl::Status UnreadMessages::Add(std::string_view step) {
  ASSIGN_OR_RETURN(const StepView view, DecodeStep(step));
  for (const std::string_view id : view.received_ids) {
    if (ids_.emplace(id).second) received_ids_.emplace_back(id);
  }
  if (view.kind == StepKind::kMessage) {
    AddMessage(view, step);
  } else if (rows_ >= seen_steps_) {
    has_missed_row_ = true;
  }
  ++rows_;
  return absl::OkStatus();
}

void UnreadMessages::AddMessage(const StepView& message, std::string_view step) {
  if (!message.or_enqueue.empty()) last_job_ = message.or_enqueue;
  const bool is_named = found_ < named_.size() && named_[found_] == rows_;
  if (is_named) ++found_;
  if (!message.message_id.empty() && !ids_.emplace(message.message_id).second) return;
  if (is_named || rows_ >= seen_steps_) {
    unread_.emplace_back(step);
    return;
  }
  has_received_ = true;
  if (!message.message_id.empty()) received_ids_.emplace_back(message.message_id);
}

absl::Status UnreadMessages::Fill(CompleteCommand* command) {
  if (rows_ < seen_steps_ || has_missed_row_) return absl::OkStatus();
  if (found_ < named_.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unread_rows: the job's row ", named_[found_], " is not a MESSAGE"));
  }
  if (command->steps.size() + unread_.size() >= kStepRowsMax) {
    return absl::InvalidArgumentError(
        "unread_rows: together with `steps`, there are too many rows");
  }
  command->seen_steps = rows_;
  command->unread = static_cast<uint32_t>(unread_.size());
  if (!IsRestart(*command)) {
    FillSuccessor(command);
    return absl::OkStatus();
  }
  if (MutantIs(Mutant::kRestartDropsNamedRow)) unread_.pop_back();
  for (std::string& step : unread_) {
    StepView message = DecodeStep(step).value();
    if (has_received_ && message.mark == OrEnqueueMark::kHasStartedJob) {
      message.mark = OrEnqueueMark::kUnused;
      step = EncodeStep(message);
    }
    command->steps.emplace_back(step);
  }
  return absl::OkStatus();
}

void UnreadMessages::FillSuccessor(CompleteCommand* command) {
  std::vector<StepView> moved;
  for (const std::string& step : unread_) {
    StepView message = DecodeStep(step).value();
    if (message.mark.has_value()) moved.push_back(std::move(message));
  }
  // Otherwise, a handler that never receives them would run forever.
  const bool is_new = std::ranges::any_of(
      moved, [](const StepView& one) { return one.mark == OrEnqueueMark::kUnused; });
  if (moved.empty() || !(is_new || has_received_ || MutantIs(Mutant::kSuccessorsNeverEnd))) return;
  const std::string_view job =
      moved.front().or_enqueue.empty() ? last_job_ : moved.front().or_enqueue;
  if (job.empty()) return;
  if (MutantIs(Mutant::kSuccessorForgetsIds)) received_ids_.clear();
  const std::string id = absl::StrCat(command->held.job.value());
  const auto kept = static_cast<ptrdiff_t>(std::min(received_ids_.size(), kReceivedIdsMax));
  SuccessorJob& successor = command->successor.emplace();
  successor.job = DecodeAddressedJob(job).value();
  successor.steps.push_back(
      Keep({.kind = StepKind::kNote,
            .name = kPredecessorNote,
            .result = {.kind = ResultKind::kText, .value = id},
            .received_ids = {received_ids_.end() - kept, received_ids_.end()}}));
  moved.front().or_enqueue = job;  // for a further successor
  for (StepView& message : moved) {
    message.mark = OrEnqueueMark::kHasStartedJob;
    successor.steps.push_back(Keep(message));
  }
}

std::string_view UnreadMessages::Keep(const StepView& step) {
  return parts_.emplace_back(EncodeStep(step));
}

}  // namespace holdfast
