// The steps that jobs have gained or lost within one generation, as encoded rows.
//
// Thread-safety: thread-compatible; const methods may run concurrently.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_STEPS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_STEPS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "base/types.h"
#include "queue/model/workflow.h"
#include "storage/state_batch.h"

namespace holdfast {

class DirtySteps {
 public:
  // REQUIRES: `number` follows the job's last one.
  void Add(JobId job, uint32_t number, const StepRow& row);
  // The job has lost all its `count` steps. After a restart, it begins again at number 0.
  void Remove(JobId job, uint32_t count);

  // nullopt unless the row is of this generation. The view is valid until the next change.
  std::optional<std::string_view> Find(JobId job, uint32_t number) const;
  // The batch refers to the rows.
  void AddTo(ShardId shard, StateBatch* batch) const;
  bool empty() const { return jobs_.empty(); }
  // Estimated memory, including that of the deletes in a flush.
  size_t bytes() const { return bytes_; }

 private:
  struct Steps {
    uint32_t earlier = 0;           // the job's rows from earlier generations
    std::vector<std::string> rows;  // those after them
    uint32_t removed = 0;           // rows of earlier generations that it has lost
  };

  absl::btree_map<JobId, Steps> jobs_;
  size_t bytes_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_STEPS_H_
