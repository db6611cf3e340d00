// The warnings of one call, and the codes that its client rejects.
//
// A handler adds its warnings before it changes anything, and fails the call if Rejection() has a
// value. Otherwise it makes the change, and calls Report once that has succeeded. Both count and
// log the warnings (server/engine/warning_log.h).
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
  // Rejects the codes in the call's header.
  explicit CallWarnings(const rpc::Call* call);

  // `detail`: whole sentences about this case, which go before the table's text.
  void Add(const WarningKind& kind, std::string_view queue, const std::string& detail = "");
  bool Rejects(const WarningKind& kind) const;

  // WARNING_REJECTED, for the first warning that the client rejects.
  std::optional<Failure> Rejection() const;
  void Report(WarningMessages* out) const;

 private:
  struct Found {
    const WarningKind* kind = nullptr;
    std::string queue;
    std::string message;
  };

  std::string rejected_codes_;
  std::vector<Found> found_;
  std::optional<Found> rejected_;
};

// Whether a list such as "a, b" has the code.
bool ListsWarning(std::string_view codes, const WarningKind& kind);

// For Command::rejects. WholeFailure then reports a rejection.
Rejections RejectionsOf(const rpc::Call* call);
// Counts and logs a warning that cannot reject its call. The log gets `detail` too, so that must
// not quote the caller.
v1::CallWarning ReportWarning(const WarningKind& kind, std::string_view queue,
                              std::string_view detail);
// Appends a warning that has been counted, unless `out` has its code and queue or is full.
void AppendWarning(const v1::CallWarning& warning, WarningMessages* out);
// The same for the warnings of an outcome. Counts kRequestIdReused, which its shard does not.
void FillWarnings(const std::vector<CommandWarning>& warnings, WarningMessages* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_CALL_WARNINGS_H_
