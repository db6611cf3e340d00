// What any node can do about a pushed job: read its statuses, and acknowledge it for a subscriber.
//
// Thread-safety: as the engine, which must outlive the calls. `done` is called once, on any thread.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_CALLS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_CALLS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"

namespace holdfast {

// Names a lease in 32 hexadecimal digits: IronMQ's reservation id, and the token with which a
// receiver acknowledges a push. All subscribers share a job's lease, so the id of a push also has
// its subscriber's mark, in the bits that no job id uses. A worker's id has the mark 0.
std::string ReservationIdOf(const LeaseRef& lease, uint32_t mark = 0);
std::optional<LeaseRef> ParseReservationId(std::string_view text);
// 0 if the text is no reservation id.
uint32_t MarkOfReservationId(std::string_view text);
// A short hash of the name, which is never 0. Receivers keep it over upgrades, so it cannot change.
uint32_t MarkOfSubscriber(std::string_view name);

struct PushReport {
  // The status and code say whether the job or its record was found. If so, `jobs` has it, without
  // its payload.
  JobResult found = {};
  PushSettings settings = {};  // of its queue; the default if it does not push
  uint32_t attempts_max = 0;   // for each subscriber; 0: no limit
  // One for each subscriber of a job that is in its queue, even if it was never tried. For a
  // record, those that it has. Filters apply as they are now, except to a record.
  std::vector<SubscriberStatus> statuses = {};
};
// `queue`: a job of another queue is not found. Empty: any.
void ReadPushReport(Engine* engine, JobId job, std::string queue,
                    absl::AnyInvocable<void(PushReport) &&> done);

struct PushAck {
  LeaseRef lease = {};          // that the push named
  std::string subscriber = {};  // empty: the only one that the mark or the lease can stand for
  uint32_t mark = 0;            // of the reservation id
  std::string queue = {};       // as above
  ClientKey client = {};
};
// The outcome has no items. Its code is kOk, also for a repeat while the job or its record exists;
// kJobNotFound; kLeaseInvalid if the time is over or the push was another; or kInvalidArgument if
// there is no such subscriber, or if it needs a name.
void AcknowledgePush(Engine* engine, PushAck ack, ExecuteDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_CALLS_H_
