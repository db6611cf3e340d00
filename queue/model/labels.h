// The labels of a queue: text that users and frontends keep with it. They change no outcome.
//
// A queue's record is copied for each query and hashed after each change. So labels are immutable
// and shared, and know their hash. To change them, copy map() and make new ones.
//
// Thread-safety: a value. Different threads may use copies of it.

#ifndef HOLDFAST_QUEUE_MODEL_LABELS_H_
#define HOLDFAST_QUEUE_MODEL_LABELS_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast {

inline constexpr size_t kLabelsMax = 100;
inline constexpr size_t kLabelKeyBytesMax = 512;
inline constexpr size_t kLabelValueBytesMax = 4096;
inline constexpr size_t kLabelBytesMax = 98'304;  // all keys and values together

// Labels are always in memory. What a queue has beyond its own allowance comes from a pool that the
// shard's queues share (PooledBytesOf). A change that overdraws it fails with kTooManyQueues.
inline constexpr size_t kLabelAllowanceBytes = 4096;
inline constexpr size_t kLabelPoolBytes = 33'554'432;

// Keys that begin with this hold the settings of a frontend.
inline constexpr std::string_view kReservedLabelPrefix = "holdfast:";

class QueueLabels {
 public:
  using Map = std::map<std::string, std::string, std::less<>>;

  QueueLabels() = default;
  // Takes any map. The machine refuses labels that are not valid().
  explicit QueueLabels(Map map);

  bool empty() const { return shared_ == nullptr; }
  const Map& map() const;
  // The view lasts as long as any copy of these labels.
  std::optional<std::string_view> Find(std::string_view key) const;
  // Of all keys and values.
  size_t bytes() const { return empty() ? 0 : shared_->bytes; }
  uint64_t hash() const { return empty() ? 0 : shared_->hash; }
  // True if they are within the bounds above, and no key is empty. A value may be empty.
  bool valid() const;

  bool operator==(const QueueLabels& other) const {
    return shared_ == other.shared_ || (!empty() && !other.empty() && map() == other.map());
  }
  std::strong_ordering operator<=>(const QueueLabels& other) const;

 private:
  struct Shared {
    Map map;
    size_t bytes;
    uint64_t hash;
  };

  std::shared_ptr<const Shared> shared_;
};

// Each label counts as its key, its value and 100 bytes.
size_t PooledBytesOf(const QueueLabels& labels);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_LABELS_H_
