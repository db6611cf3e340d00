#include "server/cluster/members/full_disks.h"

#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast {

void FullDisks::Observe(NodeId node, Room room, int64_t now_micros) {
  const absl::MutexLock lock(&mutex_);
  reports_[node] = {.room = room, .at_micros = now_micros};
}

void FullDisks::Retain(const MembersView& members) {
  const absl::MutexLock lock(&mutex_);
  std::erase_if(reports_, [&](const auto& row) { return members.Find(row.first) == nullptr; });
}

bool FullDisks::IsFull(NodeId node) const {
  const absl::MutexLock lock(&mutex_);
  const auto report = reports_.find(node);
  return report != reports_.end() && report->second.room == Room::kNone;
}

std::string FullDisks::Shortage(const MembersView& members, int64_t now_micros) const {
  std::vector<NodeId> voters;
  for (const auto& [node, member] : members.members) {
    if (member.state == MemberState::kVoter && member.disk != DiskId()) voters.push_back(node);
  }
  return Shortage(voters, now_micros);
}

std::string FullDisks::Shortage(const std::vector<NodeId>& voters, int64_t now_micros) const {
  std::vector<uint64_t> full;
  std::vector<uint64_t> silent;
  const absl::MutexLock lock(&mutex_);
  for (const NodeId node : voters) {
    const auto report = reports_.find(node);
    const bool has_reported = report != reports_.end();
    if (has_reported && report->second.room == Room::kNone) {
      full.push_back(node.value());
    } else if (!has_reported || now_micros - report->second.at_micros > kRoomCountsMicros) {
      silent.push_back(node.value());
    }
  }
  if (full.empty() || 2 * (full.size() + silent.size()) < voters.size()) return "";
  std::string text =
      full.size() == 1
          ? absl::StrCat("the disk of node ", full.front(), " is nearly full")
          : absl::StrCat("the disks of nodes ", absl::StrJoin(full, ", "), " are nearly full");
  if (silent.size() == 1) {
    absl::StrAppend(&text, ", and node ", silent.front(), " does not answer");
  } else if (!silent.empty()) {
    absl::StrAppend(&text, ", and nodes ", absl::StrJoin(silent, ", "), " do not answer");
  }
  return text;
}

}  // namespace holdfast
