// Requests about batches to commands and queries, and batches as messages.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_BATCH_H_
#define HOLDFAST_SERVER_API_MESSAGE_BATCH_H_

#include <cstddef>

#include "base/types.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"

namespace holdfast {

// Checks the field `batch` of an enqueue, and adds it to the command after its jobs.
Violation EncodeBatch(const v1::BatchSpec& batch, size_t body_bytes_max, EnqueueEncoder* out);
// REQUIRES: the outcome of an enqueue with a batch.
v1::BatchState BatchStateAfter(const Outcome& enqueue);

// The command points into the request.
Violation ToCommand(const v1::CancelBatchRequest& request, Command* out);
Violation ToBatchQuery(const v1::GetBatchRequest& request, BatchListQuery* out);
Violation ToBatchQuery(const v1::ListBatchesRequest& request, BatchListQuery* out);

// `shift`: WallShift::Now().
void FillBatch(const BatchRow& batch, LogDuration shift, v1::Batch* out);
void FillBatches(const v1::ListBatchesRequest& request, const BatchListResult& result,
                 LogDuration shift, v1::ListBatchesResponse* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_BATCH_H_
