// Keeps workers away from a *topic*: a push queue that has subscribers.
//
// The machine cannot read push settings, so the shard's leader leaves topics out of the reserves
// that it proposes, and no replica offers their jobs (offer.h). A reserve that is proposed before
// the leader has applied the first subscription can still get a job.
//
// Thread-safety: functions without state; called on the machine's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_TOPICS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_TOPICS_H_

#include <string>
#include <string_view>

#include "queue/machine.h"
#include "queue/model/command.h"

namespace holdfast {

// False below kLevelOfClosedTopics.
bool IsClosedTopic(const Machine& machine, const QueueRecord& queue);
bool IsClosedTopic(const Machine& machine, std::string_view queue);

// The reserve may be left without queues. A repeated request then still gets its first outcome.
void LeaveOutTopics(const Machine& machine, ReserveCommand* reserve);
// The same for an encoded command. Leaves other kinds of commands alone.
void LeaveOutTopics(const Machine& machine, std::string* command);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_TOPICS_H_
