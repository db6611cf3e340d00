// What Client::SendMessage takes and returns.
//
// Thread-safety: values.

#ifndef HOLDFAST_CLIENT_JOB_MESSAGE_H_
#define HOLDFAST_CLIENT_JOB_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "client/enqueue_options.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

struct JobMessage {
  // The receiver: either its id, or its queue and dedup key.
  uint64_t job_id = 0;
  std::string queue = {};
  std::string dedup_key = {};

  std::string name = {};                             // 1 to 200 bytes
  std::optional<std::string> data = std::nullopt;    // at most 256 KiB
  v1::ResultFormat format = v1::RESULT_FORMAT_JSON;  // how the handler's library reads `data`
  // The handler receives only the first message with this id. Empty: none.
  std::string message_id = {};
  // If no job has the dedup key, this one takes it and gets the message.
  std::optional<EnqueueItem> or_enqueue = std::nullopt;
};

struct SentJobMessage {
  uint64_t job_id = 0;
  bool enqueued = false;  // the job is the one from or_enqueue
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_JOB_MESSAGE_H_
