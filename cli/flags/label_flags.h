// The flags of `queue set` that change single labels, and the flag for a queue's revision.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_FLAGS_LABEL_FLAGS_H_
#define HOLDFAST_CLI_FLAGS_LABEL_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/flags/context.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Records the settings that `holdfast apply` has set (cli/apply/applied_settings.h).
inline constexpr char kAppliedLabel[] = "holdfast:applied";

void AddExpectedRevision(CLI::App* command, uint64_t* revision);

class LabelFlags {
 public:
  // REQUIRES: this object outlives the parsing.
  void AddTo(CLI::App* command);
  bool any() const { return !added_.empty() || !removed_.empty(); }

  // Sends the update together with these changes. The queue keeps its other labels, even those
  // that someone adds at the same time. nullopt after a complaint.
  std::optional<v1::Queue> Update(CliContext* context, v1::UpdateQueueRequest request) const;

 private:
  std::vector<std::string> added_;  // KEY=VALUE
  std::vector<std::string> removed_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_LABEL_FLAGS_H_
