// Reads all stored files slowly in the background, to find damage before the data is needed.
//
// Bounds: one thread, and the names of one store's files. Thread-safety: thread-safe.

#ifndef HOLDFAST_STORAGE_SCRUBBER_H_
#define HOLDFAST_STORAGE_SCRUBBER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "storage/stored_files.h"

namespace holdfast {

class Scrubber {
 public:
  struct Options {
    std::vector<const StoredFiles*> stores = {};  // must outlive the scrubber
    uint64_t bytes_per_second = uint64_t{4} << 20;
    absl::Duration first_wait = absl::Minutes(1);
    absl::Duration wait_between_passes = absl::Hours(24);
    absl::Duration wait_while_damaged = absl::Minutes(1);  // between reads of a damaged file
    // Called once for each damaged file, on the scrubber's thread.
    std::function<void(const std::string& message)> on_damage = [](const std::string&) {};
  };

  explicit Scrubber(Options options);
  // Waits for the read in flight.
  ~Scrubber();

  // Describes one damaged file. "": none is known, or its store has freed it.
  std::string damage() const;

 private:
  void Run();
  // Each returns false if the scrubber is stopping.
  bool Sleep(absl::Duration time) const { return !stop_.WaitForNotificationWithTimeout(time); }
  bool Pace(uint64_t bytes);
  bool AwaitSound(const StoredFiles& store, const std::string& path);
  std::string DamageOf(const StoredFiles& store, const std::string& path);

  const Options options_;
  uint64_t unpaid_bytes_ = 0;  // of the thread
  absl::Notification stop_;
  mutable absl::Mutex mutex_;
  std::string damage_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_SCRUBBER_H_
