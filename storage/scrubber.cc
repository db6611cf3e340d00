#include "storage/scrubber.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <random>
#include <utility>

namespace holdfast {
namespace {

constexpr uint64_t kScrubStepBytes = 256 << 10;
// Opening a file counts as a read of this size.
constexpr uint64_t kScrubOpenBytes = 64 << 10;

void DropCachedPages(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  close(fd);
}

}  // namespace

Scrubber::Scrubber(Options options) : options_(std::move(options)), thread_([this] { Run(); }) {}

Scrubber::~Scrubber() {
  stop_.Notify();
  thread_.join();
}

std::string Scrubber::damage() const {
  absl::MutexLock lock(&mutex_);
  return damage_;
}

void Scrubber::Run() {
  pthread_setname_np(pthread_self(), "scrubber");
  std::minstd_rand random(std::random_device{}());
  for (absl::Duration wait = options_.first_wait; Sleep(wait);
       wait = options_.wait_between_passes) {
    for (const StoredFiles* store : options_.stores) {
      std::vector<std::string> paths = store->ListFiles();
      // A node that often restarts must not read the same first files each time.
      std::shuffle(paths.begin(), paths.end(), random);
      for (const std::string& path : paths) {
        if (!AwaitSound(*store, path)) return;
      }
    }
  }
}

bool Scrubber::Pace(uint64_t bytes) {
  unpaid_bytes_ += bytes;
  if (unpaid_bytes_ < kScrubStepBytes) return !stop_.HasBeenNotified();
  return Sleep(
      absl::Microseconds(std::exchange(unpaid_bytes_, 0) * 1'000'000 / options_.bytes_per_second));
}

// One damaged file already calls for a new disk, so the pass waits until it is repaired or freed.
bool Scrubber::AwaitSound(const StoredFiles& store, const std::string& path) {
  do {
    const std::string found = DamageOf(store, path);
    if (!Pace(kScrubOpenBytes)) return false;
    if (!found.empty() && damage().empty()) options_.on_damage(found);
    absl::MutexLock lock(&mutex_);
    damage_ = found;
    if (found.empty()) return true;
  } while (Sleep(options_.wait_while_damaged));
  return false;
}

std::string Scrubber::DamageOf(const StoredFiles& store, const std::string& path) {
  DropCachedPages(path);  // They would hide what is on the device.
  const absl::Status status =
      store.VerifyFile(path, [this](uint64_t bytes) { return Pace(bytes); });
  DropCachedPages(path);  // They would push out pages that are in use.
  if (!absl::IsDataLoss(status) || std::ranges::count(store.ListFiles(), path) == 0) return "";
  return std::string(status.message());
}

}  // namespace holdfast
