#include "tests/sim/push/topic_workload.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr std::string_view kTopicEventTypes[] = {"paid", "paid.late", "refund.full", "refund.part"};
constexpr std::string_view kTopicEventGroups[] = {"", "a", "a", "b"};

}  // namespace

TopicWorkload::TopicWorkload(PatientClient* client)
    : client_(client),
      random_(client->random()),
      topic_(absl::StrCat("topic", random_.Below(100))),
      changes_per_100_(random_.Below(3) * 12) {
  for (int i = 0; i < 3; ++i) {
    const std::string queue = absl::StrCat("service", i, "-", random_.Below(100));
    candidates_.push_back({.name = queue, .queue = queue});
  }
  if (random_.Chance(1, 6)) {
    settings_.mode = PushMode::kUnicast;
  } else if (random_.Chance(1, 2)) {
    candidates_.push_back({.name = "hook", .url = "http://hook/"});
  }
  settings_.subscribers = candidates_;
  for (PushSubscriber& subscriber : settings_.subscribers) subscriber.match = DrawFilter();
  options_.retry = {.backoff_min = LogDuration::Millis(40),
                    .backoff_max = LogDuration::Millis(120)};
  if (random_.Chance(1, 6)) {
    options_.group_max_reserved = 1;
    options_.group_failure = GroupFailure::kWait;
  }
  if (random_.Chance(2, 3)) Send(PutOutboxCommand{.jobs_max = random_.Between(1, 3) * 8});
  QueueOptions narrow;
  narrow.max_jobs = 2;
  Send(PutQueueOptionsCommand{
      .queue = candidates_.front().queue, .options = narrow, .fields = kFieldMaxJobs});
  Configure();
}

void TopicWorkload::Operate() {
  const uint64_t choice = random_.Below(100);
  if (choice < changes_per_100_) return ChangeSubscriber();
  if (choice >= 90) return Send(PurgeQueueCommand{.queue = candidates_.front().queue});
  if (choice >= 85) return OverrideGroup({.paused = random_.Chance(1, 3)});
  Publish(random_.Chance(1, 5) ? 4 : 1);
}

void TopicWorkload::LiftLimits() {
  OverrideGroup({});
  Send(PutOutboxCommand{.jobs_max = OutboxRow().jobs_max});
  Send(PutQueueOptionsCommand{
      .queue = candidates_.front().queue, .options = {}, .fields = kFieldMaxJobs});
  if (settings_.subscribers.empty()) ChangeSubscriber();
}

std::vector<AttributeCondition> TopicWorkload::DrawFilter() {
  std::vector<AttributeCondition> match;
  const uint64_t choice = random_.Below(6);
  if (choice == 0) match.push_back({.attribute = "type", .values = {"paid", "refund.part"}});
  if (choice == 1) match.push_back({.attribute = "type", .prefixes = {"refund."}});
  if (choice == 2) match.push_back({.attribute = "type", .values = {"paid"}, .prefixes = {"ref"}});
  if (random_.Chance(1, 5)) match.push_back({.attribute = "region", .prefixes = {""}});
  return match;
}

void TopicWorkload::ChangeSubscriber() {
  if (is_changing_) return;
  std::vector<PushSubscriber>& all = settings_.subscribers;
  // The narrow subscriber changes less often, so that many of its jobs have a promised order.
  const uint64_t first = random_.Chance(1, 3) ? 0 : 1;
  const PushSubscriber& chosen = candidates_[random_.Between(first, candidates_.size() - 1)];
  const auto found = std::ranges::find(all, chosen.name, &PushSubscriber::name);
  if (found == all.end()) {
    all.insert(all.begin(), chosen)->match = DrawFilter();
  } else if (random_.Chance(2, 3)) {
    all.erase(found);
  } else {
    found->match = DrawFilter();
  }
  Configure();
}

void TopicWorkload::Configure() {
  is_changing_ = true;
  ++busy_;
  const std::string_view push = texts_.emplace_back(EncodePushSettings(settings_));
  client_->Execute(
      ConfigureQueueCommand{
          .queue = topic_, .options = options_, .fields = kAllQueueOptionFields, .push = push},
      [this](const Outcome& outcome) {
        client_->Expect(outcome.code == OutcomeCode::kOk, "settings are accepted", topic_);
        is_changing_ = false;
        --busy_;
      });
}

void TopicWorkload::OverrideGroup(const GroupOverrides& overrides) {
  Send(UpdateGroupCommand{
      .queue = topic_, .group = "a", .fields = kOverridePaused, .overrides = overrides});
}

void TopicWorkload::Publish(uint64_t jobs) {
  EnqueueEncoder command(client_->NewRequest(), topic_, 0);
  for (uint64_t i = 0; i < jobs; ++i) {
    JobSpec spec = {};
    PayloadView payload = {};
    payload.body = texts_.emplace_back(absl::StrCat("event-", texts_.size()));
    payload.group = spec.group = kTopicEventGroups[random_.Below(std::size(kTopicEventGroups))];
    if (random_.Chance(1, 2)) payload.attributes.push_back({.name = "region", .value = "eu"});
    if (random_.Chance(9, 10)) {
      payload.attributes.push_back(
          {.name = "type", .value = kTopicEventTypes[random_.Below(std::size(kTopicEventTypes))]});
    }
    command.Add(spec, payload);
  }
  ++busy_;
  client_->Enqueue(topic_, command, [this](const Outcome&) {
    --busy_;
    ++client_->stats().acknowledged;
  });
}

void TopicWorkload::Send(const CommandBody& body) {
  ++busy_;
  client_->Execute(body, [this](const Outcome&) { --busy_; });
}

}  // namespace holdfast::sim
