// When the cluster's last complete backup began, as far as this node knows.
//
// The time only rises, so nodes agree by keeping the latest one that they hear. It needs no log
// entry and no quorum. A time in the future counts as none: a clock that was wrong once must not
// silence the alert. FORMAT.md describes the file.
//
// Thread-safety: StartMicros from any thread; the rest from one thread, which blocks on the disk.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_LAST_BACKUP_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_LAST_BACKUP_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "queue/model/feature_level.h"

namespace holdfast {

class LastBackup {
 public:
  static constexpr FeatureLevel kSavedFromLevel = FeatureLevel(6);
  // How far another node's clock may be ahead.
  static constexpr int64_t kAheadMicrosMax = 600'000'000;

  struct Options {
    std::string data_path;
    std::string cluster_id;
    std::function<int64_t()> wall_micros;  // thread-safe; the constructor does not call it
  };
  // Reads the file, unless it is missing, damaged or from another cluster.
  explicit LastBackup(Options options);

  // Microseconds since the Unix epoch. 0: no backup is known.
  int64_t StartMicros() const;
  // Keeps the later time. FAILED_PRECONDITION, and nothing changes, if it is in the future.
  absl::Status Note(int64_t start_micros);
  // Writes the file if the time has changed. After an error, it warns, and the next call retries.
  void Save();

 private:
  bool IsInFuture(int64_t micros) const;
  absl::Status Write() const;

  const Options options_;
  const std::string path_;
  std::atomic<int64_t> start_micros_ = 0;
  int64_t saved_micros_ = 0;
  bool save_fails_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_LAST_BACKUP_H_
