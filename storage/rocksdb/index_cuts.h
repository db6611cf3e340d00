// Decides where a compaction of the index table ends its files.
//
// An index row compresses to about one byte, so a file of the usual size would hold tens of
// millions of them. A compaction rewrites whole files. If short-lived rows, such as those of
// leases, shared a file with a long history, each flush would have all of that history rewritten.
//
// So a file has a limit on its rows, and a long run of keys with one prefix shares only its first
// rows with other keys. Short runs stay together, because each file costs a sync.
//
// Thread-safety: the factory is thread-safe.

#ifndef HOLDFAST_STORAGE_ROCKSDB_INDEX_CUTS_H_
#define HOLDFAST_STORAGE_ROCKSDB_INDEX_CUTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "rocksdb/sst_partitioner.h"

namespace holdfast {

// The shard, the kind of index and, in most kinds, the queue.
inline constexpr size_t kIndexPrefixSize = 13;
inline constexpr uint64_t kLongIndexRunRows = 1 << 14;
// A full file must be large enough for FileSurvey to care about its deleted rows.
inline constexpr uint64_t kIndexFileRowsMax = 1 << 19;

std::shared_ptr<rocksdb::SstPartitionerFactory> NewIndexCuts();

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_INDEX_CUTS_H_
