// Checks and changes a queue's push settings, for every protocol.
//
// Thread-safety: as the engine, which must outlive the calls. The callbacks run on any thread.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_EDITOR_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_EDITOR_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/api/validation.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr SpanRange kPushAckTimeRange = {LogDuration::Seconds(1), kLeaseLongest};
inline constexpr SpanRange kPushTimeoutRange = {LogDuration::Micros(10'000),
                                                LogDuration::Seconds(3600)};
inline constexpr uint32_t kPushConcurrencyMax = 1000;

// Says that a duration is outside of `range`.
Violation PushSpanViolation(const char* field, const SpanRange& range);

// `queue`: the one that has the settings. Fields are named as in holdfast.push.v1.PushSettings.
// A violation never quotes a URL, a header's value or a secret.
Violation CheckPushSettings(const PushSettings& settings, std::string_view queue);
// The same for one subscriber, whose fields are named as in holdfast.push.v1.Subscriber.
Violation CheckPushSubscriber(const PushSubscriber& subscriber, std::string_view queue);

// For a protocol that knows no filters: each of `after` keeps the filter that its name had.
void KeepSubscriberFilters(const std::vector<PushSubscriber>& before,
                           std::vector<PushSubscriber>* after);

// Each of `after` keeps the creator that its URL or queue had. The others get `caller`.
void NoteSubscriberCreators(const std::vector<PushSubscriber>& before, const std::string& caller,
                            std::vector<PushSubscriber>* after);

// The settings without secrets, header values, and the credentials and queries of URLs.
PushSettings WithoutPushSecrets(PushSettings settings);
// The same for a reader without the permission manage: names and URLs become labels.
PushSettings WithSubscriberLabels(PushSettings settings);

// A queue as an edit finds and leaves it.
struct QueueDraft {
  bool exists = false;
  bool creates = true;  // false: an edit that changes nothing leaves a missing queue missing
  LogTime now = {};     // when it was read
  // An edit that sets another version than it found fails with ABORTED, after all other checks.
  uint64_t push_version = 0;
  QueueOptions options = {};
  uint32_t fields = 0;  // the options that the edit has set
  std::optional<PushSettings> push = std::nullopt;
  bool has_had_jobs = false;
  // How long ago a worker may have taken its jobs, as far as its counts show. They also include
  // cancels, purges and pushes. 0: not within the last hour. Max(): it has a reserved job.
  LogDuration possible_work_span = {};
  // What the nodes remember of its workers. Only an edit sets these.
  bool has_known_workers = false;  // within the last hour
  LogDuration workers_known_for = {};
};
// Reads the queue, calls `edit`, checks the result, and stores it in one command. If the queue has
// changed in between, it begins again, up to 200 times. Settings without a secret get a random one,
// and subscribers get theirs as AssignSubscriberSecrets says.
// Creators are left out if the settings would be too large with them.
// `edit` returns nullopt, or the reason to stop. `done` gets that or another failure, or else the
// draft as it was stored.
void EditQueue(Engine* engine, std::string queue, ClientKey client,
               std::function<std::optional<Failure>(QueueDraft*)> edit,
               absl::AnyInvocable<void(std::optional<Failure>, QueueDraft) &&> done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_EDITOR_H_
