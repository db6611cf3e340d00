#include "tests/sim/push/push_workload.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kInterruptionWithin{300'000};
constexpr char kPushLetterQueue[] = "dead";
constexpr char kPushTrialQueue[] = "trial";

}  // namespace

PushWorkload::PushWorkload(const PushHistory* history, PushReceivers* receivers,
                           PatientClient* client)
    : history_(history),
      receivers_(receivers),
      client_(client),
      random_(client->random()),
      changes_per_100_(random_.Below(3) * 6),
      disruptions_per_100_(random_.Between(1, 4) * 6),
      has_small_outbox_(random_.Chance(1, 6)) {
  if (has_small_outbox_) Send(PutOutboxCommand{.jobs_max = 8});
  for (uint64_t left = random_.Between(1, 3); left > 0; --left) {
    Source source = {.name = absl::StrCat("hooks", left, "-", random_.Below(100)),
                     .options = DrawOptions(),
                     .settings = DrawSettings()};
    // Its copies are pushed on.
    if (!sources_.empty() && random_.Chance(1, 3)) {
      const std::string& target = sources_.back().name;
      source.settings.subscribers.push_back({.name = target, .queue = target});
    }
    Configure(&sources_.emplace_back(std::move(source)));
  }
}

void PushWorkload::Operate() {
  Source& source = sources_[random_.Below(sources_.size())];
  const uint64_t choice = random_.Below(100);
  if (choice < changes_per_100_) {
    if (source.is_changing) return;
    return random_.Chance(1, 4) ? Interrupt(&source) : ChangeSettings(&source);
  }
  if (choice < changes_per_100_ + disruptions_per_100_) return Disrupt(source);
  if (choice >= 97) return TakeReceiverDown(source);
  Add(source.name, random_.Chance(1, 8) ? 4 : 1);
}

// --- Settings.

QueueOptions PushWorkload::DrawOptions() {
  QueueOptions options;
  options.default_lease = Millis(80, 400);  // for the copies that it gets
  options.retry = {.max_attempts = static_cast<uint32_t>(random_.Below(5)),
                   .backoff_min = Millis(5, 60),
                   .backoff_max = LogDuration::Millis(150),
                   .multiplier_percent = random_.Chance(1, 2) ? 100u : 200u};
  if (random_.Chance(1, 2)) {
    options.group_max_reserved = 1;
    options.group_failure = GroupFailure::kWait;
  }
  if (random_.Chance(1, 4)) options.max_reserved = random_.Between(2, 6);
  if (random_.Chance(1, 4)) {
    options.max_rate = {.jobs = static_cast<uint32_t>(random_.Between(30, 100)),
                        .burst = static_cast<uint32_t>(random_.Between(1, 4)),
                        .period = LogDuration::Seconds(1)};
  }
  if (random_.Chance(1, 5)) options.dead_letter_queue = kPushLetterQueue;
  if (random_.Chance(1, 2)) options.keep_finished = LogDuration::Seconds(3600);
  return options;
}

PushSettings PushWorkload::DrawSettings() {
  PushSettings settings = {.mode = random_.Chance(1, 3) ? PushMode::kUnicast : PushMode::kMulticast,
                           .ack_later = random_.Chance(1, 2),
                           .ack_time = random_.Chance(1, 4) ? LogDuration() : Millis(100, 400),
                           .timeout = Millis(100, 600),
                           .concurrency = static_cast<uint32_t>(random_.Between(1, 8))};
  for (uint64_t left = random_.Between(1, 3); left > 0; --left) {
    settings.subscribers.push_back(NewSubscriber());
  }
  if (random_.Chance(1, 3)) settings.no_retry_statuses = {410};
  if (random_.Chance(1, 6)) {
    settings.iron_project = "project";
    settings.iron_queue = "hooks";
    settings.error_queue = "errors";
  }
  return settings;
}

PushSubscriber PushWorkload::NewSubscriber() {
  if (random_.Chance(3, 4)) return receivers_->Add();
  const std::string_view queue = Keep(absl::StrCat("copies", texts_.size()));
  if (has_small_outbox_) {
    QueueOptions options;
    options.max_jobs = 2;
    narrow_.push_back(queue);
    Send(PutQueueOptionsCommand{.queue = queue, .options = options, .fields = kFieldMaxJobs});
  }
  return {.name = std::string(queue), .queue = std::string(queue)};
}

void PushWorkload::Configure(Source* source, std::function<void()> next) {
  source->is_changing = true;
  Send(ConfigureQueueCommand{.queue = source->name,
                             .options = source->options,
                             .fields = kAllQueueOptionFields,
                             .push = Keep(EncodePushSettings(source->settings))},
       [source, next = std::move(next)] {
         source->is_changing = false;
         if (next != nullptr) next();
       });
}

void PushWorkload::ChangeSettings(Source* source) {
  PushSettings& settings = source->settings;
  std::vector<PushSubscriber>& subscribers = settings.subscribers;
  const uint64_t choice = random_.Below(8);
  if (choice < 2 && subscribers.size() > 1) {
    subscribers.erase(subscribers.begin() +
                      static_cast<ptrdiff_t>(random_.Below(subscribers.size())));
  } else if (choice < 3) {
    subscribers[random_.Below(subscribers.size())] = NewSubscriber();
  } else if (choice < 5 && subscribers.size() < 4) {
    subscribers.insert(subscribers.begin(), NewSubscriber());
  } else if (choice < 6) {
    settings.concurrency = static_cast<uint32_t>(random_.Between(1, 8));
    settings.timeout = Millis(100, 600);
  } else if (choice < 7) {
    settings.ack_later = !settings.ack_later;
  } else {
    settings.mode = settings.mode == PushMode::kUnicast ? PushMode::kMulticast : PushMode::kUnicast;
  }
  Configure(source);
}

// The queue is deleted, stops pushing or loses all subscribers. Later it gets new settings.
void PushWorkload::Interrupt(Source* source) {
  source->is_changing = true;
  source->settings = DrawSettings();
  const auto resume = [this, source] {
    ++busy_;
    client_->Think(kInterruptionWithin, [this, source] {
      --busy_;
      Configure(source);
    });
  };
  if (random_.Chance(1, 3)) return Send(DeleteQueueCommand{source->name}, resume);
  const std::string_view push = random_.Chance(1, 2) ? "" : Keep(EncodePushSettings({}));
  Send(ConfigureQueueCommand{.queue = source->name, .push = push}, resume);
}

// --- Jobs and receivers.

void PushWorkload::Add(const std::string& queue, uint64_t jobs) {
  EnqueueEncoder command(client_->NewRequest(), queue, 0);
  for (uint64_t i = 0; i < jobs; ++i) {
    JobSpec spec = {};
    PayloadView payload = {};
    // A few are large enough to be logged in parts.
    payload.body = Keep(
        absl::StrCat("body-", texts_.size(), std::string(random_.Chance(1, 12) ? 300 : 0, '.')));
    // Some leases are shorter than a request.
    spec.lease = Millis(80, 400);
    if (random_.Chance(1, 2)) {
      payload.group = spec.group = Keep(absl::StrCat("tenant", random_.Below(3)));
    } else {
      spec.priority = static_cast<uint32_t>(random_.Below(3));
      if (random_.Chance(1, 10)) spec.delay = Millis(10, 200);
    }
    command.Add(spec, payload);
  }
  ++busy_;
  client_->Enqueue(queue, command, [this](const Outcome&) {
    --busy_;
    ++client_->stats().acknowledged;
  });
}

void PushWorkload::TakeReceiverDown(const Source& source) {
  const std::vector<PushSubscriber>& subscribers = source.settings.subscribers;
  const PushSubscriber& subscriber = subscribers[random_.Below(subscribers.size())];
  if (subscriber.url.empty()) return;
  receivers_->TakeDown(
      subscriber.name,
      random_.Chance(2, 3) ? PushReceivers::Outage::kRefuses : PushReceivers::Outage::kHangs,
      SimTime(Millis(100, 1000).micros()));
}

void PushWorkload::Disrupt(const Source& source) {
  SendLettersBack();
  const uint64_t choice = random_.Below(12);
  if (choice < 5) return Send(KickCommand{source.name, 3, KickFrom::kBuried});
  if (choice < 7) return Send(KickCommand{source.name, 2, KickFrom::kDelayed});
  if (choice < 8) return Send(PauseQueueCommand{source.name, Millis(10, 200)});
  if (choice < 9) {
    return Send(PurgeQueueCommand{source.name, static_cast<uint8_t>(random_.Between(1, 0xf))});
  }
  JobId picked;
  uint64_t seen = 0;
  for (const auto& [id, job] : history_->jobs) {
    if (!job.has_left && job.queue->name == source.name && random_.Below(++seen) == 0) picked = id;
  }
  if (seen > 0) Send(DeleteJobCommand{{picked}, ReservedJobs::kCancel});
}

void PushWorkload::SendLettersBack() {
  MoveCommand move = {.queue = kPushLetterQueue};
  for (const auto& [id, job] : history_->jobs) {
    if (job.has_left || job.queue->name != kPushLetterQueue) continue;
    move.moves.push_back({.job = id, .target = job.origin->queue->name});
  }
  if (!move.moves.empty()) Send(move);
}

// --- After the faults.

void PushWorkload::LiftLimits() {
  SendLettersBack();
  if (has_small_outbox_) Send(PutOutboxCommand{.jobs_max = OutboxRow().jobs_max});
  for (const std::string_view queue : narrow_) {
    Send(PutQueueOptionsCommand{.queue = queue, .options = {}, .fields = kFieldMaxJobs});
  }
}

PushWorkload::Trial PushWorkload::BeginTrial() {
  const auto outage = static_cast<PushReceivers::Outage>(random_.Below(3));
  Source& source = sources_.emplace_back(Source{.name = kPushTrialQueue});
  source.options.retry = {.backoff_min = LogDuration::Millis(10),
                          .backoff_max = LogDuration::Millis(10)};
  // In unicast, a job that went to a subscriber which hangs must wait for the timeout.
  const bool is_unicast = outage != PushReceivers::Outage::kHangs && random_.Chance(1, 3);
  source.settings = {.subscribers = {receivers_->Add(), receivers_->Add()},
                     .mode = is_unicast ? PushMode::kUnicast : PushMode::kMulticast,
                     .timeout = LogDuration::Seconds(60),
                     .concurrency = 4};
  receivers_->TakeDown(source.settings.subscribers[0].name, outage, SimTime(3'600'000'000));
  // Some trials have more jobs than a pusher keeps waiting for one subscriber.
  const uint64_t jobs = random_.Chance(1, 10) ? 300 : 24;
  Configure(&source, [this, &source, jobs] { Add(source.name, jobs); });
  const bool is_held = outage == PushReceivers::Outage::kAsksForAnHour;
  return {source.name, source.settings.subscribers[1].name, jobs,
          is_held ? source.settings.subscribers[0].name : ""};
}

void PushWorkload::Resume(const Trial& trial) {
  receivers_->TakeDown(trial.held, PushReceivers::Outage::kRefuses, SimTime(0));
  Send(PauseQueueCommand{.queue = Keep(trial.queue), .duration = {}});
}

// All short jobs together take longer than the timeout, and so do three long ones.
PushWorkload::Trial PushWorkload::BeginPaceTrial() {
  const bool is_serial = random_.Chance(3, 4);
  const bool has_long_jobs = is_serial && random_.Chance(1, 2);
  receivers_->StartSteadyServer(SimTime(has_long_jobs ? 80'000
                                        : is_serial   ? 15'000
                                                      : 40'000),
                                is_serial);
  Source& source = sources_.emplace_back(Source{.name = "paced"});
  source.options.retry = {.backoff_min = LogDuration::Millis(10),
                          .backoff_max = LogDuration::Millis(10)};
  source.settings = {.subscribers = {receivers_->AddAtSteadyServer()},
                     .timeout = LogDuration::Millis(200)};
  if (is_serial && random_.Chance(1, 3)) {
    source.settings.subscribers.push_back(receivers_->AddAtSteadyServer());
  }
  const uint64_t jobs = (has_long_jobs ? 6 : 32) / source.settings.subscribers.size();
  Configure(&source, [this, &source, jobs] { Add(source.name, jobs); });
  return {.queue = source.name, .healthy = "", .jobs = jobs};
}

void PushWorkload::EndTrial() { Send(DeleteQueueCommand{kPushTrialQueue}); }

// --- Sending.

LogDuration PushWorkload::Millis(uint64_t least, uint64_t most) {
  return LogDuration::Millis(static_cast<int64_t>(random_.Between(least, most)));
}

std::string_view PushWorkload::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

void PushWorkload::Send(const CommandBody& body, std::function<void()> next) {
  ++busy_;
  client_->Execute(body, [this, next = std::move(next)](const Outcome&) {
    --busy_;
    if (next != nullptr) next();
  });
}

}  // namespace holdfast::sim
