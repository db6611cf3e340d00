// All that a shard knows of its outbox and batches, as plain data that can be compared.

#ifndef HOLDFAST_QUEUE_TESTING_TRAVEL_STATE_H_
#define HOLDFAST_QUEUE_TESTING_TRAVEL_STATE_H_

#include <map>
#include <string>

#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/testing/text.h"

namespace holdfast {

struct TravelState {
  struct Lane {
    QueueId id = {};
    std::string target = {};
    std::string source = {};
    LaneState state = {};
    LogTime held_until = {};  // both are 0 unless a DiscardCommand holds the lane
    uint64_t fence = 0;
  };

  OutboxRow outbox = {};
  std::map<ShardId, ChannelRow> channels = {};
  std::map<QueueId, Lane> lanes = {};  // including the empty ones that linger
  std::map<JobId, Job> entries = {};
  std::map<BatchId, BatchRow> batches = {};
};

// A line for each lane, followed by its outbox entries. kFull adds the outbox's row and the
// channels.
std::string OutboxStateText(const TravelState& state, Detail detail);
// A line for each batch.
std::string BatchesText(const TravelState& state);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_TRAVEL_STATE_H_
