#include "tests/sim/push/obstacle_trial.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "queue/model/group_record.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kGoodJobs = 3;
constexpr std::string_view kGoodKind = "good";

}  // namespace

ObstacleTrial::Obstacle ObstacleTrial::DrawObstacle(Subscribers subscribers) {
  Prng& random = client_->random();
  switch (random.Below(7)) {
    case 0:
      return {.rule = "good jobs pass those that get a 502",
              .jobs = random.Between(10, 15),
              .reply = {milliseconds(2), {.status_code = 502}},
              .head_start = seconds(10),
              .bound = seconds(60)};
    case 1:
      return {.rule = "good jobs pass those that hang",
              .jobs = random.Between(3, 12),
              .reply = {.after = SimTime::max()},
              .head_start = seconds(10),
              .bound = seconds(60),
              .settings = {.timeout = LogDuration::Millis(300)}};
    case 2:
      return {.rule = "quick jobs pass a few long ones",
              .jobs = random.Between(2, 4),
              .reply = {seconds(50), {.status_code = 200}},
              .head_start = seconds(1),
              .bound = seconds(15),
              .settings = {.timeout = LogDuration::Seconds(60)}};
    case 3:
      return {.rule = "a fixed pace uses the whole concurrency",
              .jobs = PushSettings().concurrency - 1,
              .reply = {seconds(7), {.status_code = 200}},
              .head_start = milliseconds(100),
              .bound = seconds(2),
              .settings = {.pace = PushPace::kFixed}};
    default:
      return DrawBacklog(subscribers);
  }
}

// The webhook needs at least 10 s for it. Some have more jobs than a pusher holds for a subscriber.
ObstacleTrial::Obstacle ObstacleTrial::DrawBacklog(Subscribers subscribers) {
  Prng& random = client_->random();
  Obstacle backlog = {.jobs = random.Chance(1, 10) ? 300u : 40u,
                      .reply = {milliseconds(500), {.status_code = 200}},
                      .head_start = seconds(2),
                      .bound = seconds(5),
                      .settings = {.concurrency = 2}};
  // PushLogJudge, which runs beside the lone webhook, does not model a ttl.
  const uint64_t choice = random.Below(subscribers == Subscribers::kWebhook ? 2 : 3);
  if (choice == 0) {
    backlog.rule = "urgent jobs pass a backlog";
    backlog.spec.priority = 1;
  } else if (choice == 1) {
    backlog.rule = "other jobs pass a paused group";
    backlog.spec.group = "flood";
  } else {
    backlog.rule = "other jobs pass an expired backlog";
    backlog.spec.ttl = LogDuration::Seconds(1);
  }
  return backlog;
}

void ObstacleTrial::Begin(Subscribers subscribers) {
  obstacle_ = DrawObstacle(subscribers);
  PushSettings& settings = obstacle_.settings;
  // Nothing connects to it.
  settings.subscribers.push_back({.name = "webhook", .url = "http://127.0.0.1:8998/"});
  if (subscribers == Subscribers::kWebhookAndQueue) {
    settings.subscribers.push_back({.name = "audit", .queue = "audit"});
  }
  settings_ = EncodePushSettings(settings);
  QueueOptions options;
  options.retry = {.backoff_min = LogDuration::Seconds(2), .backoff_max = LogDuration::Seconds(8)};
  const ConfigureQueueCommand configure = {
      .queue = kQueue, .options = options, .fields = kAllQueueOptionFields, .push = settings_};
  client_->Execute(configure, [this](const Outcome&) {
    Add(obstacle_.jobs, obstacle_.spec, "obstacle",
        [this] { client_->Think(obstacle_.head_start, [this] { AddGoodJobs(); }); });
  });
}

void ObstacleTrial::AddGoodJobs() {
  const auto add = [this] {
    Add(kGoodJobs, {}, kGoodKind, [this] { deadline_ = client_->now() + obstacle_.bound; });
  };
  if (obstacle_.spec.group.empty()) return add();
  const UpdateGroupCommand pause = {.queue = kQueue,
                                    .group = obstacle_.spec.group,
                                    .fields = kOverridePaused,
                                    .overrides = {.paused = true}};
  client_->Execute(pause, [this, add](const Outcome&) { client_->Think(seconds(1), add); });
}

void ObstacleTrial::Add(uint64_t jobs, const JobSpec& spec, std::string_view kind,
                        std::function<void()> next) {
  EnqueueEncoder command(client_->NewRequest(), kQueue, 0);
  PayloadView payload = {};
  payload.body = kind;
  payload.group = spec.group;
  for (uint64_t i = 0; i < jobs; ++i) command.Add(spec, payload);
  client_->Enqueue(kQueue, command, [next = std::move(next)](const Outcome&) { next(); });
}

PushReply ObstacleTrial::Receive(const PushAttempt& attempt) {
  if (DecodePayload(attempt.payload.bytes).value().body != kGoodKind) {
    return obstacle_.reply.after == SimTime::max() ? TimeoutOf(attempt) : obstacle_.reply;
  }
  arrived_.insert(attempt.job.id);
  return {milliseconds(2), {.status_code = 200}};
}

std::string ObstacleTrial::Missing() const {
  if (arrived_.size() == kGoodJobs) return "";
  std::string missing = absl::StrCat(arrived_.size(), " of ", kGoodJobs, " jobs have passed ",
                                     obstacle_.jobs, " others");
  client_->Expect(client_->now() <= deadline_.value_or(SimTime::max()), obstacle_.rule, missing);
  return missing;
}

}  // namespace holdfast::sim
