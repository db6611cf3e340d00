// The settings of one queue that the last apply has set, with their values. If a file omits one of
// them, its author has removed it. Any other setting may be somebody else's.
//
// They are stored in the queue's label kAppliedLabel, as 8 characters of a hash for each.
//
// Bounds: the first kSettingsMax that are added. The others count as of unknown origin.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_APPLY_APPLIED_SETTINGS_H_
#define HOLDFAST_CLI_APPLY_APPLIED_SETTINGS_H_

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "client/client.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

struct AppliedSetting {
  std::string section;  // such as "schedule nightly"
  std::string key;
  std::string value = {};  // never a secret, because a hash would let readers test their guesses
};

class AppliedSettings {
 public:
  static constexpr size_t kSettingsMax = 500;

  AppliedSettings() = default;
  // Reads the queue's label, if it has one.
  explicit AppliedSettings(const v1::Queue& queue);

  bool Has(const AppliedSetting& setting) const;
  void Add(const AppliedSetting& setting);
  // The value of the label.
  std::string Text() const;

  // Changes only that label. Does nothing if the queue is gone, or has little room for labels.
  // Errors: those of the calls.
  absl::Status Store(const std::string& queue, Client* client) const;

  bool operator==(const AppliedSettings&) const = default;

 private:
  std::set<std::string> hashes_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_APPLIED_SETTINGS_H_
