// The cluster's record: bytes that the members agree on, replaced only by those who know its latest
// version.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_CLUSTER_RECORD_H_
#define HOLDFAST_QUEUE_TABLES_CLUSTER_RECORD_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "queue/model/records.h"

namespace holdfast {

class ClusterRecord {
 public:
  void Restore(const ClusterRecordRow& row) { row_ = row; }
  const ClusterRecordRow& row() const { return row_; }

  // Replaces the record; equal bytes keep the version. False, and nothing changes, if `version` is
  // not the latest.
  bool Put(uint64_t version, std::string_view record) {
    if (version != row_.version) return false;
    if (record == row_.record) return true;
    ++row_.version;
    row_.record = std::string(record);
    changed_ = true;
    return true;
  }

  // True if the row has changed since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }

 private:
  ClusterRecordRow row_;
  bool changed_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_CLUSTER_RECORD_H_
