// What the outbox and batches store, without the version byte. Internal to server/engine/codec,
// with the conventions of field_codec.h. Layout: FORMAT.md, "Rows".

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_ROW_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_ROW_CODEC_H_

#include <string>

#include "base/coding.h"
#include "queue/model/batch_record.h"
#include "queue/model/records.h"

namespace holdfast {

// Parts at the end of a queue's row.
// In a job's row, its marks share a byte with the low bits of its Travel.
inline constexpr int kTravelBits = 2;
// The job's Kinship, and the higher bit of its Travel. The writer returns the end of its bytes.
char* WriteKinship(char* out, const Job& job);
bool ReadKinship(ByteReader* in, Job* job);

void PutQueueFlow(std::string* out, const QueueFlow& flow);
bool ReadQueueFlow(ByteReader* in, QueueFlow* flow);
// The end of a queue's row, if its flow has_wait_counts().
void PutWaitCounts(std::string* out, const QueueFlow& flow);
bool ReadWaitCounts(ByteReader* in, QueueFlow* flow);
void PutLaneState(std::string* out, const LaneState& lane);
bool ReadLaneState(ByteReader* in, LaneState* lane);

void PutRow(std::string* out, const OutboxRow& row);
bool ReadRow(ByteReader* in, OutboxRow* row);
void PutRow(std::string* out, const BatchRow& row);
bool ReadRow(ByteReader* in, BatchRow* row);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_ROW_CODEC_H_
