#include "tests/sim/push/send_back_workload.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/labels.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/unmatched_label.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {
namespace {

constexpr size_t kWorkQueueBacklog = 3;
constexpr std::string_view kPausedTenant = "tenant";

LogDuration DrawShortSpan(Prng& random) {
  return LogDuration::Millis(static_cast<int64_t>(random.Between(20, 400)));
}

}  // namespace

SendBackWorkload::SendBackWorkload(const SendBackJudge* judge, PatientClient* client)
    : judge_(judge), queues_(judge->queues()), client_(client), random_(client->random()) {
  options_.retry = {.max_attempts = static_cast<uint32_t>(random_.Between(1, 3)),
                    .backoff_min = LogDuration::Millis(40)};
  options_.dead_letter_queue = queues_.letters;
  options_.labels = QueueLabels(QueueLabels::Map{{kUnmatchedLabel, kKeepUnmatched}});
  if (random_.Chance(1, 3)) options_.ttl = DrawShortSpan(random_);
  settings_.timeout = LogDuration::Millis(150);
  settings_.concurrency = static_cast<uint32_t>(random_.Between(1, 4));
  if (random_.Chance(1, 2)) settings_.pace = PushPace::kFixed;
  settings_.subscribers.push_back({.name = queues_.copies, .queue = queues_.copies});
  for (size_t i = 0; i < SendBackJudge::kWebhooks; ++i) {
    // Nothing connects to it.
    settings_.subscribers.push_back(
        {.name = absl::StrCat("hook", i), .url = absl::StrCat("http://127.0.0.1:", 9000 + i, "/")});
  }
  for (PushSubscriber& subscriber : settings_.subscribers) {
    subscriber.match.push_back({.attribute = "type", .values = {"paid"}});
  }
}

void SendBackWorkload::Operate() {
  if (++operations_ <= kWorkQueueBacklog) return Publish();
  if (operations_ == kWorkQueueBacklog + 1) return Configure();
  const uint64_t choice = random_.Below(100);
  if (choice < 35) return Publish();
  if (choice < 38) return Send(PauseQueueCommand{queues_.topic, DrawShortSpan(random_)});
  if (choice < 50) return OverrideGroup({.paused = random_.Chance(1, 2)});
  if (choice < 80) SendBack();
}

void SendBackWorkload::Repair() {
  if (std::exchange(is_repaired_, true)) return SendBack();
  options_.ttl = LogDuration();
  for (PushSubscriber& subscriber : settings_.subscribers) subscriber.match.clear();
  Configure();
  OverrideGroup({});
}

// Until the repair, a webhook treats an event the same way each time.
PushReply SendBackWorkload::Receive(const PushAttempt& attempt) {
  const uint64_t event = PayloadDigest(DecodePayload(attempt.payload.bytes).value().body);
  const uint64_t fate = Prng(event + attempt.subscriber).Below(10);
  const SimTime latency(random_.Between(1'000, 40'000));
  if (is_repaired_ || fate > 2) return {latency, {.status_code = 200}};
  return fate == 0 ? TimeoutOf(attempt) : PushReply{latency, {.status_code = 502}};
}

void SendBackWorkload::Configure() {
  const std::string_view push = texts_.emplace_back(EncodePushSettings(settings_));
  Send(ConfigureQueueCommand{
      .queue = queues_.topic, .options = options_, .fields = kAllQueueOptionFields, .push = push});
}

void SendBackWorkload::Publish() {
  JobSpec spec = {};
  PayloadView payload = {};
  payload.body = texts_.emplace_back(absl::StrCat(queues_.topic, "-", texts_.size()));
  if (random_.Chance(1, 2)) payload.group = spec.group = kPausedTenant;
  if (random_.Chance(9, 10)) payload.attributes.push_back({.name = "type", .value = "paid"});
  // A job that expires before the topic has its dead letter queue would stay buried.
  if (judge_->is_topic() && random_.Chance(1, 3)) spec.ttl = DrawShortSpan(random_);
  EnqueueEncoder command(client_->NewRequest(), queues_.topic, 0);
  command.Add(spec, payload);
  ++busy_;
  client_->Enqueue(queues_.topic, command, [this](const Outcome&) { --busy_; });
}

void SendBackWorkload::SendBack() {
  // SQS's redrive renews the jobs, and `jobs move` does not.
  MoveCommand move = {.queue = queues_.letters, .renews = random_.Chance(1, 4)};
  for (const JobId letter : judge_->letters()) {
    move.moves.push_back({.job = letter, .target = queues_.topic});
  }
  if (!move.moves.empty()) Send(move);
}

void SendBackWorkload::OverrideGroup(const GroupOverrides& overrides) {
  Send(UpdateGroupCommand{.queue = queues_.topic,
                          .group = kPausedTenant,
                          .fields = kOverridePaused,
                          .overrides = overrides});
}

void SendBackWorkload::Send(const CommandBody& body) {
  ++busy_;
  client_->Execute(body, [this](const Outcome&) { --busy_; });
}

}  // namespace holdfast::sim
