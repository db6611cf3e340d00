#include "server/api/call_warnings.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/shell_command.h"
#include "server/engine/warning_log.h"

namespace holdfast {
namespace {

void AppendWarningMessage(const WarningKind& kind, std::string_view queue, std::string message,
                          WarningMessages* out) {
  const auto is_same = [&](const v1::CallWarning& one) {
    return one.code() == kind.code && one.queue() == queue;
  };
  if (static_cast<size_t>(out->size()) >= kWarningsPerCallMax ||
      std::any_of(out->begin(), out->end(), is_same)) {
    return;
  }
  v1::CallWarning* const added = out->Add();
  added->set_code(std::string(kind.code));
  added->set_queue(std::string(queue));
  added->set_message(std::move(message));
}

}  // namespace

CallWarnings::CallWarnings(const rpc::Call* call, FeatureLevel level)
    : rejected_codes_(call->Metadata(kRejectWarningsHeader)),
      accepted_codes_(call->Metadata(kAcceptHeader)),
      has_guards_(level >= kLevelOfGuards) {}

void CallWarnings::Add(const WarningKind& kind, std::string_view queue, const std::string& detail) {
  if (kind.is_guard) return AddGuard(kind, queue, detail);
  AddFound({&kind, std::string(queue), kind.Message(detail)}, detail);
}

void CallWarnings::AddGuard(const WarningKind& kind, std::string_view queue,
                            const std::string& detail) {
  if (ListsWarning(accepted_codes_, kind)) return;
  AddFound({&kind, std::string(queue), kind.Message(detail), has_guards_}, detail);
}

void CallWarnings::AddFound(Found found, const std::string& detail) {
  const auto is_same = [&](const Found& one) {
    return one.kind == found.kind && one.queue == found.queue;
  };
  if (std::ranges::any_of(found_, is_same)) return;
  // Search only the table's text, because the detail may quote the caller's words.
  constexpr std::string_view kPlaceholder = "QUEUE";
  if (const size_t at = found.message.find(kPlaceholder, detail.size());
      at != std::string::npos && !found.queue.empty()) {
    found.message.replace(at, kPlaceholder.size(), ShellWord(found.queue));
  }
  if (!rejected_.has_value() && (found.is_guard || Rejects(*found.kind))) rejected_ = found;
  if (found_.size() < kWarningsPerCallMax) found_.push_back(std::move(found));
}

bool CallWarnings::Rejects(const WarningKind& kind) const {
  return Guards(kind) || (kind.is_rejectable && ListsWarning(rejected_codes_, kind) &&
                          !ListsWarning(accepted_codes_, kind));
}

bool CallWarnings::Accepts(const WarningKind& kind) const {
  return ListsWarning(accepted_codes_, kind);
}

bool CallWarnings::IsUnaccepted(const WarningKind& kind) const {
  return has_guards_ && !Accepts(kind);
}

std::optional<Failure> CallWarnings::Rejection() const {
  if (!rejected_.has_value()) return std::nullopt;
  NoteWarning(*rejected_->kind, rejected_->queue);
  if (rejected_->is_guard)
    return GuardFailure(*rejected_->kind, rejected_->queue, rejected_->message);
  return RejectionFailure(*rejected_->kind, rejected_->queue, rejected_->message);
}

void CallWarnings::Report(WarningMessages* out) const {
  for (const Found& found : found_) {
    NoteWarning(*found.kind, found.queue);
    AppendWarningMessage(*found.kind, found.queue, found.message, out);
  }
}

bool ListsWarning(std::string_view codes, const WarningKind& kind) {
  const absl::string_view wanted(kind.code.data(), kind.code.size());
  for (const absl::string_view code :
       absl::StrSplit(absl::string_view(codes.data(), codes.size()), ',')) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(code), wanted)) return true;
  }
  return false;
}

Rejections RejectionsOf(const rpc::Call* call) {
  const std::string_view codes = call->Metadata(kRejectWarningsHeader);
  Rejections rejects;
  for (size_t i = 0; i < kRejectableCauses && !codes.empty(); ++i) {
    const auto cause = static_cast<WarningCause>(i);
    const WarningKind* const kind = WarningKindOf(cause);
    if (kind != nullptr && kind->is_rejectable && ListsWarning(codes, *kind) &&
        !ListsWarning(call->Metadata(kAcceptHeader), *kind)) {
      rejects.Add(cause);
    }
  }
  return rejects;
}

Rejections GuardsOfEnqueue(const rpc::Call* call) {
  Rejections rejects = RejectionsOf(call);
  rejects.is_guarded = true;
  const std::string_view codes = call->Metadata(kAcceptHeader);
  if (codes.empty()) return rejects;
  for (const WarningCause cause :
       {WarningCause::kDelayBeyondTtl, WarningCause::kDuplicateOfCancelledJob,
        WarningCause::kFifoJobWithoutGroup}) {
    if (ListsWarning(codes, *WarningKindOf(cause))) rejects.accepted |= Rejections::BitOf(cause);
  }
  return rejects;
}

v1::CallWarning ReportWarning(const WarningKind& kind, std::string_view queue,
                              std::string_view detail) {
  NoteWarning(kind, queue, detail);
  v1::CallWarning warning;
  warning.set_code(std::string(kind.code));
  warning.set_queue(std::string(queue));
  warning.set_message(kind.Message(detail));
  return warning;
}

void AppendWarning(const v1::CallWarning& warning, WarningMessages* out) {
  AppendWarningMessage(*FindWarningKind(warning.code()), warning.queue(), warning.message(), out);
}

void FillWarnings(const std::vector<CommandWarning>& warnings, WarningMessages* out) {
  for (const auto& [cause, queue] : warnings) {
    const WarningKind* const kind = WarningKindOf(cause);
    if (kind != nullptr) AppendWarningMessage(*kind, queue, kind->Message(""), out);
  }
}

}  // namespace holdfast
