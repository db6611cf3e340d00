#include "client/client_warnings.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/printable.h"
#include "client/status.h"
#include "google/rpc/error_details.pb.h"

namespace holdfast {
namespace {

std::string WarningVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::StatusOr<WarningMode> ChooseWarningMode(std::optional<WarningMode> given) {
  if (given.has_value()) return *given;
  const absl::StatusOr<WarningMode> mode = ParseWarningMode(WarningVariable("HOLDFAST_WARNINGS"));
  if (mode.ok()) return *mode;
  return absl::InvalidArgumentError(absl::StrCat("HOLDFAST_WARNINGS ", mode.status().message()));
}

std::set<std::string, std::less<>> SplitWarningCodes(const std::string& text) {
  std::set<std::string, std::less<>> codes;
  for (const absl::string_view code : absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"))) {
    if (!code.empty()) codes.insert(absl::AsciiStrToLower(code));
  }
  return codes;
}

v1::CallWarning OwnCallWarning(const WarningKind& kind, const std::string& queue,
                               const std::string& detail) {
  v1::CallWarning warning;
  warning.set_code(std::string(kind.code));
  warning.set_queue(queue);
  warning.set_message(kind.Message(detail));
  return warning;
}

std::string CallWarningLine(const v1::CallWarning& warning) {
  return absl::StrCat(warning.queue().empty() ? "" : absl::StrCat("queue ", warning.queue(), ": "),
                      warning.message(), " [", warning.code(), "]");
}

std::string GuardErrorText(const v1::CallWarning& guard) {
  return absl::StrCat("Nothing was done", guard.queue().empty() ? "" : " in queue ", guard.queue(),
                      ". ", guard.message(), " To go ahead anyway, use --accept ", guard.code(),
                      ". [", guard.code(), "]");
}

}  // namespace

absl::StatusOr<WarningMode> ParseWarningMode(const std::string& text) {
  const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  if (word.empty() || word == "warn") return WarningMode::kWarn;
  if (word == "error") return WarningMode::kError;
  return absl::InvalidArgumentError(
      absl::StrCat("must be warn or error, not '", Printable(text), "'"));
}

ClientWarnings::ClientWarnings(const Options& options)
    : mode_(ChooseWarningMode(options.mode)),
      silenced_(SplitWarningCodes(
          options.silenced.value_or(WarningVariable("HOLDFAST_SILENCE_WARNINGS")))),
      accepted_(SplitWarningCodes(
          absl::StrCat(options.accepted.value_or(WarningVariable("HOLDFAST_ACCEPT")), ",",
                       absl::StrJoin(silenced_, ",")))) {
  for (const WarningKind* const kind : AllWarningKinds()) {
    if (!kind->is_from_server || !Rejects(*kind)) continue;
    rejected_codes_.append(rejected_codes_.empty() ? "" : ",").append(kind->code);
  }
}

bool ClientWarnings::Rejects(const WarningKind& kind) const {
  return rejects() && kind.is_rejectable && !Accepts(kind);
}

std::string ClientWarnings::AcceptHeader() const {
  std::string header;
  for (const std::string& code : accepted_) {
    // gRPC aborts the process if a header has an illegal byte. Such a word is no code anyway.
    if (!std::ranges::all_of(code, absl::ascii_isgraph)) continue;
    absl::StrAppend(&header, header.empty() ? "" : ",", code);
  }
  return header;
}

void ClientWarnings::AskToReject(grpc::ClientContext* context) const {
  if (!rejected_codes_.empty()) context->AddMetadata(kRejectWarningsHeader, rejected_codes_);
}

void ClientWarnings::Log(const google::protobuf::RepeatedPtrField<v1::CallWarning>& warnings) {
  for (const v1::CallWarning& warning : warnings) LogOnce(warning);
}

void ClientWarnings::Log(const WarningKind& kind, const std::string& queue,
                         const std::string& detail) {
  LogOnce(OwnCallWarning(kind, queue, detail));
}

absl::Status ClientWarnings::LogOrReject(const WarningKind& kind, const std::string& queue,
                                         const std::string& detail) {
  if (kind.is_guard && Accepts(kind)) return absl::OkStatus();
  const v1::CallWarning warning = OwnCallWarning(kind, queue, detail);
  if (!kind.is_guard && !Rejects(kind)) {
    LogOnce(warning);
    return absl::OkStatus();
  }
  google::rpc::ErrorInfo info;
  info.set_reason("WARNING_REJECTED");
  (*info.mutable_metadata())["warning"] = warning.code();
  google::rpc::Status error;
  error.set_code(grpc::FAILED_PRECONDITION);
  error.set_message(Printable(kind.is_guard ? GuardErrorText(warning) : CallWarningLine(warning)));
  error.add_details()->PackFrom(info);
  return FromRpcStatus(error);
}

void ClientWarnings::LogOnce(const v1::CallWarning& warning) {
  if (silenced_.contains(warning.code())) return;
  const std::string line = Remember(warning);
  if (!line.empty()) std::fprintf(stderr, "holdfast: warning: %s\n", Printable(line).c_str());
}

std::string ClientWarnings::Remember(const v1::CallWarning& warning) {
  const absl::MutexLock lock(&mutex_);
  if (!logged_.contains(warning.code()) && logged_.size() >= kWarnedCodesMax) {
    if (std::exchange(has_dropped_code_, true)) return "";
    return absl::StrCat("warnings with further codes are not shown [", warning.code(), "]");
  }
  std::set<std::string>& queues = logged_[warning.code()];
  if (queues.size() > kWarnedQueuesMax || !queues.insert(warning.queue()).second) return "";
  if (queues.size() <= kWarnedQueuesMax) return CallWarningLine(warning);
  return absl::StrCat("further warnings with this code are not shown [", warning.code(), "]");
}

}  // namespace holdfast
