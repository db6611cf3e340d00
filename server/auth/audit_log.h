// Records actions and refusals as JSON lines in a file, or as events in the node's log.
//
// A separate thread writes the records, so a slow disk never delays a request. It opens the file
// for each batch, so the file can be rotated without a signal. If that fails, the batch goes to the
// node's log.
//
// Bounds: each batch holds kActionsMax actions and kRefusalsMax different refusals. Equal refusals
// share a line, and one more line counts the records beyond these bounds.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_AUDIT_LOG_H_
#define HOLDFAST_SERVER_AUTH_AUDIT_LOG_H_

#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/log_limit.h"
#include "server/net/event_loop.h"

namespace holdfast::auth {

// The fields may hold any bytes.
struct AuditRecord {
  std::string identity = {};  // "": anonymous, or not authenticated
  std::string peer = {};
  std::string action = {};
  std::string queue = {};
  std::string detail = {};  // an action's arguments, or the message of a refusal
  std::string result = {};  // OK, a status code or an error reason

  auto operator<=>(const AuditRecord&) const = default;
};

class AuditLog {
 public:
  static constexpr size_t kActionsMax = 20'000;
  static constexpr size_t kRefusalsMax = 500;

  // `path`: "" for the node's log.
  explicit AuditLog(std::string path) : path_(std::move(path)) {}
  // Writes the remaining records.
  ~AuditLog();

  // Creates the file if it is missing.
  static absl::Status CheckFile(const std::string& path) {
    return path.empty() ? absl::OkStatus() : Append(path, "");
  }
  bool has_file() const { return !path_.empty(); }

  void RecordAction(AuditRecord record);
  void RecordRefusal(AuditRecord record);

  uint64_t refusals() const { return refusals_; }
  // Including those that the node's log has dropped.
  uint64_t dropped() const;

 private:
  struct Line {
    AuditRecord record;
    absl::Time time;
    uint64_t count = 1;
  };
  struct Batch {
    std::vector<Line> lines;
    std::map<AuditRecord, size_t> refusals;  // indexes into `lines`
    uint64_t dropped = 0;
  };

  void Add(AuditRecord record) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Flush();
  static absl::Status Append(const std::string& path, std::string_view text);

  const std::string path_;
  std::atomic<uint64_t> refusals_{0};
  std::atomic<uint64_t> dropped_{0};
  LogLimit write_errors_;
  absl::Mutex mutex_;
  Batch batch_ ABSL_GUARDED_BY(mutex_);
  EventLoop loop_{"audit"};
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_AUDIT_LOG_H_
