// The warnings and guards of one call, and the codes that its client rejects or accepts.
//
// A handler adds its warnings before it changes anything, and fails the call if Rejection() has a
// value. Otherwise it makes the change, and calls Report once that has succeeded. Both count and
// log the warnings (server/engine/warning_log.h).
//
// From kLevelOfGuards on, a guard rejects the call unless its client accepts the code, and is
// otherwise dropped. Below that level, it is a warning.
//
// Bounds: kWarningsPerCallMax, one for each code and queue. Further ones are left out, but can
// still reject the call.
// Thread-safety: thread-compatible. It is copyable, and may outlive its call.

#ifndef HOLDFAST_SERVER_API_CALL_WARNINGS_H_
#define HOLDFAST_SERVER_API_CALL_WARNINGS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/warnings/warning_kind.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/command_warning.h"
#include "queue/model/outcome.h"
#include "rpc/call.h"
#include "server/api/failure.h"

namespace holdfast {

inline constexpr size_t kWarningsPerCallMax = 16;
using WarningMessages = google::protobuf::RepeatedPtrField<v1::CallWarning>;

class CallWarnings {
 public:
  // Rejects nothing.
  CallWarnings() = default;
  // Follows the call's headers. `level`: EngineInfo::level.
  CallWarnings(const rpc::Call* call, FeatureLevel level);

  // `detail`: whole sentences about this case, which go before the table's text.
  void Add(const WarningKind& kind, std::string_view queue, const std::string& detail = "");
  // The same for a case that is a guard although its code is otherwise a warning.
  void AddGuard(const WarningKind& kind, std::string_view queue, const std::string& detail = "");

  // True if Add would reject the call. Its check must then fail closed.
  bool Rejects(const WarningKind& kind) const;
  // True if the client has accepted or silenced the code.
  bool Accepts(const WarningKind& kind) const;
  // True if the code is a guard that applies to this call.
  bool Guards(const WarningKind& kind) const { return kind.is_guard && IsUnaccepted(kind); }

  // WARNING_REJECTED, for the first warning that the client rejects.
  std::optional<Failure> Rejection() const;
  void Report(WarningMessages* out) const;

 private:
  struct Found {
    const WarningKind* kind = nullptr;
    std::string queue;
    std::string message;
    bool is_guard = false;
  };

  bool IsUnaccepted(const WarningKind& kind) const;
  void AddFound(Found found, const std::string& detail);

  std::string rejected_codes_;
  std::string accepted_codes_;
  bool has_guards_ = false;
  std::vector<Found> found_;
  std::optional<Found> rejected_;
};

// Whether a list such as "a, b" has the code.
bool ListsWarning(std::string_view codes, const WarningKind& kind);

// For Command::rejects. WholeFailure then reports a rejection.
Rejections RejectionsOf(const rpc::Call* call);
// The same for an enqueue that the guards apply to. The caller sets Rejections::is_whole.
Rejections GuardsOfEnqueue(const rpc::Call* call);
// Counts and logs a warning that cannot reject its call. The log gets `detail` too, so that must
// not quote the caller.
v1::CallWarning ReportWarning(const WarningKind& kind, std::string_view queue,
                              std::string_view detail);
// Appends a warning that has been counted, unless `out` has its code and queue or is full.
void AppendWarning(const v1::CallWarning& warning, WarningMessages* out);
// The same for the warnings of an outcome.
void FillWarnings(const std::vector<CommandWarning>& warnings, WarningMessages* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_CALL_WARNINGS_H_
