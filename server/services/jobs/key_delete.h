// Deletes the job that has a dedup key: a lookup, and then a delete by id.
//
// The job may leave between the two, for example because an enqueue replaces it. Then another round
// follows. A lookup that finds nothing is followed by a delete, too, of an id that no job has. So
// the shard remembers every round, each under its own request identity. A repeat of the request
// replays those rounds and stops where the first one did, whichever job has the key by then.
//
// Bounds: kKeyDeleteRoundsMax new rounds for each call, and kKeyDeleteReplaysMax replayed ones.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_KEY_DELETE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_KEY_DELETE_H_

#include <string_view>

#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr int kKeyDeleteRoundsMax = 8;
inline constexpr int kKeyDeleteReplaysMax = 64;

struct KeyRequest {
  std::string_view method = {};
  const v1::JobKey* key = nullptr;
  std::string_view request_id = {};
};

// `done` gets the result of a DeleteJobCommand with one item. Its job is meaningless with
// kJobNotFound. RESOURCE_EXHAUSTED: the key's job changed in every round, and nothing was deleted.
// REQUIRES: `command` is what ToCommand made of a request with a key. The engine and that request
// live until `done` is called.
void DeleteByKey(Engine* engine, const KeyRequest& request, Command command, ExecuteDone done,
                 ClientKey client);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_KEY_DELETE_H_
