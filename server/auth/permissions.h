// The permissions of one identity, parsed from entries such as "work:mail.*" and "monitor".
//
// A pattern is a queue's name, or a prefix followed by `*`. `admin` includes every other
// permission, and no other permission includes one.
//
// Bounds: kEntriesMax entries of kBytesMax bytes in all, which also bounds the time of a check.
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_PERMISSIONS_H_
#define HOLDFAST_SERVER_AUTH_PERMISSIONS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast::auth {

enum class Permission : uint8_t { kEnqueue, kWork, kInspect, kManage, kMonitor, kBackup, kAdmin };

const char* NameOf(Permission permission);
constexpr bool IsForQueues(Permission permission) { return permission < Permission::kMonitor; }

struct QueuePattern {
  std::string stem;
  bool is_prefix = false;

  bool Matches(std::string_view queue) const {
    return is_prefix ? queue.starts_with(stem) : queue == stem;
  }
  std::string Text() const { return is_prefix ? stem + "*" : stem; }
};

class Permissions {
 public:
  static constexpr size_t kEntriesMax = 32;
  static constexpr size_t kBytesMax = 2000;

  // Each text holds entries, separated by commas or white space.
  // INVALID_ARGUMENT names the wrong entry.
  static absl::StatusOr<Permissions> Parse(const std::vector<std::string>& texts);
  static Permissions Admin();

  bool May(Permission permission, std::string_view queue) const;
  // For every queue, or for the cluster.
  bool MayAll(Permission permission) const;
  // For at least one queue, or for the cluster.
  bool MayAny(Permission permission) const { return !PatternsOf(permission).empty(); }
  // Whether any permission covers the queue.
  bool Knows(std::string_view queue) const;

  // In byte order. No two of them match the same queue.
  const std::vector<QueuePattern>& PatternsOf(Permission permission) const {
    return patterns_[static_cast<size_t>(permission)];
  }
  // The same for the queues that any permission covers.
  std::vector<QueuePattern> KnownPatterns() const;
  // The patterns in the form of Command::scope. Empty: all queues.
  const std::string& ScopeOf(Permission permission) const {
    return scopes_[static_cast<size_t>(permission)];
  }
  const std::vector<std::string>& entries() const { return entries_; }

 private:
  static constexpr size_t kKinds = 7;

  Permissions() = default;
  absl::Status Add(const std::string& entry);

  std::vector<std::string> entries_;
  // A permission for the cluster has the pattern `*`.
  std::array<std::vector<QueuePattern>, kKinds> patterns_;
  std::array<std::string, kKinds> scopes_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_PERMISSIONS_H_
