// What one client does with warnings and guards. It logs a warning on standard error, or has its
// call rejected. A guard rejects its call unless the client accepts it.
//
// Bounds: it logs each code once for each queue, for at most kWarnedQueuesMax queues of a code and
// kWarnedCodesMax codes. At either limit, it says once that it shows no more.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLIENT_CLIENT_WARNINGS_H_
#define HOLDFAST_CLIENT_CLIENT_WARNINGS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/warnings/warning_kind.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

enum class WarningMode : uint8_t {
  kWarn,   // the call succeeds, and the warning is logged
  kError,  // the call fails with WARNING_REJECTED, and changes nothing
};

// Ignores spaces and case, and takes an empty text for "warn". INVALID_ARGUMENT names the choices.
absl::StatusOr<WarningMode> ParseWarningMode(const std::string& text);

class ClientWarnings {
 public:
  static constexpr size_t kWarnedQueuesMax = 100;
  static constexpr size_t kWarnedCodesMax = 200;

  // The codes are separated by commas. An unset member comes from its environment variable.
  struct Options {
    std::optional<WarningMode> mode = std::nullopt;  // HOLDFAST_WARNINGS
    // Never logged, and accepted too. HOLDFAST_SILENCE_WARNINGS.
    std::optional<std::string> silenced = std::nullopt;
    // Never rejected. HOLDFAST_ACCEPT.
    std::optional<std::string> accepted = std::nullopt;
  };
  explicit ClientWarnings(const Options& options);

  // INVALID_ARGUMENT: HOLDFAST_WARNINGS has a wrong value.
  const absl::Status& status() const { return mode_.status(); }
  bool rejects() const { return mode_.ok() && *mode_ == WarningMode::kError; }
  // True if the code is accepted or silenced.
  bool Accepts(const WarningKind& kind) const { return accepted_.contains(kind.code); }
  // The value of the header kAcceptHeader, which has only printable ASCII. Empty: send none.
  std::string AcceptHeader() const;

  // With kError, adds the header that lists the codes to reject. Call it before the call starts.
  void AskToReject(grpc::ClientContext* context) const;
  // Logs the warnings of a response, also those with unknown codes.
  void Log(const google::protobuf::RepeatedPtrField<v1::CallWarning>& warnings);
  // Logs a warning that the client has found itself. `detail`: whole sentences, or empty.
  void Log(const WarningKind& kind, const std::string& queue, const std::string& detail);
  // The same before a call is sent. If the call is rejected, this logs nothing, and returns the
  // error that a server would give. A guard is never logged: it rejects the call, or is accepted.
  absl::Status LogOrReject(const WarningKind& kind, const std::string& queue,
                           const std::string& detail);

 private:
  bool Rejects(const WarningKind& kind) const;
  void LogOnce(const v1::CallWarning& warning);
  // Remembers the warning, and returns the line to log. Empty: none.
  std::string Remember(const v1::CallWarning& warning);

  const absl::StatusOr<WarningMode> mode_;
  const std::set<std::string, std::less<>> silenced_;
  const std::set<std::string, std::less<>> accepted_;  // includes silenced_
  std::string rejected_codes_;                         // constant after the constructor

  absl::Mutex mutex_;
  // The queues by code. One queue above the limit means that the limit has been reported.
  std::map<std::string, std::set<std::string>> logged_ ABSL_GUARDED_BY(mutex_);
  bool has_dropped_code_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CLIENT_WARNINGS_H_
