#include "server/auth/audit_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/errno_status.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/stderr_log.h"
#include "server/auth/calendar.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

constexpr int64_t kAuditBatchMicros = 200'000;
constexpr size_t kAuditFieldBytesMax = 2200;

void ShortenAuditRecord(AuditRecord* record) {
  for (std::string* field : {&record->action, &record->queue, &record->detail}) {
    if (field->size() > kAuditFieldBytesMax) *field = field->substr(0, kAuditFieldBytesMax) + "...";
  }
}

// The values are valid UTF-8 without control characters.
std::vector<std::pair<const char*, std::string>> AuditFields(const AuditRecord& record) {
  std::vector<std::pair<const char*, std::string>> fields = {
      {"identity", record.identity}, {"peer", record.peer},     {"action", record.action},
      {"queue", record.queue},       {"detail", record.detail}, {"result", record.result}};
  for (auto& field : fields) field.second = Printable(WithoutSecrets(field.second));
  return fields;
}

std::string AuditJson(const AuditRecord& record, absl::Time time, uint64_t count) {
  std::string json =
      absl::FormatTime(R"({"time":"%Y-%m-%dT%H:%M:%E3SZ")", time, absl::UTCTimeZone());
  for (const auto& [name, value] : AuditFields(record)) {
    absl::StrAppend(&json, ",\"", name, "\":\"",
                    absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\"", "\\\""}}), "\"");
  }
  return absl::StrCat(json, ",\"count\":", count, "}");
}

}  // namespace

AuditLog::~AuditLog() {
  loop_.Stop();
  Flush();
}

uint64_t AuditLog::dropped() const { return dropped_ + DroppedLogLines().audit_records; }

void AuditLog::RecordAction(AuditRecord record) {
  ShortenAuditRecord(&record);
  absl::MutexLock lock(&mutex_);
  if (batch_.lines.size() - batch_.refusals.size() < kActionsMax) return Add(std::move(record));
  ++batch_.dropped;
}

void AuditLog::RecordRefusal(AuditRecord record) {
  ++refusals_;
  ShortenAuditRecord(&record);
  absl::MutexLock lock(&mutex_);
  if (const auto equal = batch_.refusals.find(record); equal != batch_.refusals.end()) {
    ++batch_.lines[equal->second].count;
  } else if (batch_.refusals.size() < kRefusalsMax) {
    batch_.refusals.emplace(record, batch_.lines.size());
    Add(std::move(record));
  } else {
    ++batch_.dropped;
  }
}

void AuditLog::Add(AuditRecord record) {
  batch_.lines.push_back({.record = std::move(record), .time = CalendarNow()});
  if (batch_.lines.size() > 1) return;
  loop_.Post(
      [this] { loop_.RunAt(loop_.MonotonicMicros() + kAuditBatchMicros, [this] { Flush(); }); });
}

void AuditLog::Flush() {
  Batch batch;
  {
    absl::MutexLock lock(&mutex_);
    std::swap(batch, batch_);
  }
  if (batch.lines.empty()) return;
  if (batch.dropped > 0) {
    dropped_ += batch.dropped;
    batch.lines.push_back({{.result = "RECORDS_DROPPED"}, CalendarNow(), batch.dropped});
  }
  if (has_file()) {
    std::string text;
    for (const Line& line : batch.lines)
      text += AuditJson(line.record, line.time, line.count) + "\n";
    const absl::Status written = Append(path_, text);
    if (written.ok()) return;
    if (write_errors_.Count() > 0) {
      LogEvent(Severity::kError, "audit_log_failed",
               absl::StrCat(written.message(), ". Its records go to this log instead"));
    }
  }
  for (const Line& line : batch.lines) {
    std::vector<LogField> fields = {{"count", line.count}};
    for (auto& [name, value] : AuditFields(line.record)) fields.push_back({name, std::move(value)});
    LogAuditEvent("audit", "audit record", std::move(fields));
  }
}

absl::Status AuditLog::Append(const std::string& path, std::string_view text) {
  const std::string attempt = "could not write the audit log " + Printable(path);
  // O_NONBLOCK: a pipe without a reader must not hang the node.
  const int fd = open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
  if (fd < 0) return ErrnoStatus(errno, attempt);
  absl::Status status;
  for (size_t done = 0; status.ok() && done < text.size();) {
    const ssize_t count = write(fd, text.data() + done, text.size() - done);
    if (count > 0) {
      done += static_cast<size_t>(count);
    } else if (count == 0 || errno != EINTR) {
      status = ErrnoStatus(errno, attempt);
    }
  }
  close(fd);
  return status;
}

}  // namespace holdfast::auth
