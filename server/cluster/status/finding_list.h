// Looks up a node's findings, and merges those of several nodes. One about the whole cluster shows
// once, however many nodes report it.
//
// Bounds: the first 16 of each kind, so that they leave room for other problems in a list.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_FINDING_LIST_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_FINDING_LIST_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

// The message of the node's first finding of this kind. Empty: it reports none.
std::string FindingOf(const v1::NodeStatus& status, std::string_view kind);

class FindingList {
 public:
  struct Entry {
    std::string kind;
    uint64_t node = 0;    // 0: it is about the cluster
    std::string message;  // names the node, if there is one
    bool operator==(const Entry&) const = default;
  };

  void Add(uint64_t node, const v1::NodeStatus& status);
  const std::vector<Entry>& entries() const { return entries_; }

 private:
  std::vector<Entry> entries_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_FINDING_LIST_H_
