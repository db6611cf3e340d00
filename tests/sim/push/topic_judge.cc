#include "tests/sim/push/topic_judge.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "queue/model/job.h"

namespace holdfast::sim {

bool TopicJudge::Wants(const PushSubscriber& subscriber, const Event& event) {
  for (const AttributeCondition& condition : subscriber.match) {
    const auto found = event.attributes.find(condition.attribute);
    if (found == event.attributes.end()) return false;
    auto hits = std::ranges::count(condition.values, found->second);
    for (size_t size = 0; size <= found->second.size(); ++size) {
      hits += std::ranges::count(condition.prefixes, found->second.substr(0, size));
    }
    if (hits == 0) return false;
  }
  return true;
}

size_t TopicJudge::CountWanting(const std::string& name, const Event& event) const {
  size_t count = 0;
  for (size_t place = event.first_settings; place < settings_.size(); ++place) {
    for (const PushSubscriber& subscriber : settings_[place].subscribers) {
      if (subscriber.name == name && Wants(subscriber, event)) ++count;
    }
  }
  return count;
}

bool TopicJudge::IsSteady(const std::string& name, const Event& event) const {
  return CountWanting(name, event) == settings_.size() - event.first_settings;
}

void TopicJudge::Expect(bool holds, const char* rule, const Event& event,
                        const std::string& name) const {
  if (!holds) checker_->Fail(rule, absl::StrCat("job ", event.id.value(), " at ", name));
}

void TopicJudge::NoteCommand(const AppliedCommand& command) {
  const CommandBody& body = command.decoded.command.body;
  payloads_.Note(command);
  const auto* const configure = std::get_if<ConfigureQueueCommand>(&body);
  if (configure != nullptr && configure->queue == topic_) {
    settings_.push_back(DecodePushSettings(configure->push.value_or("")).value());
    for (const PushSubscriber& each : settings_.back().subscribers) targets_.insert(each.queue);
  } else if (std::holds_alternative<ReleaseCommand>(body)) {
    ++stats_->push_holds;
  }
}

void TopicJudge::Judge(const AppliedCommand& command) {
  if (command.outcome.replayed) return;
  NoteCommand(command);
  // New jobs get their ids in the order of their arrival.
  std::map<JobId, const AppliedCommand::JobChange*> changes;
  for (const AppliedCommand::JobChange& change : command.jobs) changes[change.id] = &change;
  for (const auto& [id, change] : changes) {
    const Job row = change->after.value_or(Job());
    const bool stays = change->after.has_value() && !IsHidden(row);
    if (const auto known = jobs_.find(id); known != jobs_.end()) {
      if (!stays && known->second != nullptr && !known->second->has_left) OnLeave(known->second);
    } else if (stays) {
      jobs_[id] = nullptr;
      const PayloadView payload = payloads_.Of(row);
      if (change->queue == topic_) {
        OnEnqueue(id, payload);
      } else if (targets_.contains(change->queue) || events_.contains(std::string(payload.body))) {
        OnArrival(change->queue, payload);
      }
    }
  }
}

void TopicJudge::OnEnqueue(JobId id, const PayloadView& payload) {
  Event& event = events_[std::string(payload.body)];
  event = {.id = id, .group = std::string(payload.group), .first_settings = settings_.size() - 1};
  for (const Attribute& each : payload.attributes) {
    event.attributes[std::string(each.name)] = each.value;
  }
  jobs_[id] = &event;
}

void TopicJudge::OnLeave(Event* event) {
  ++stats_->pushed_jobs;
  event->has_left = true;
  event->needs_all = settings_.back().mode == PushMode::kMulticast;
  for (const PushSubscriber& each : settings_.back().subscribers) {
    if (!each.queue.empty() && IsSteady(each.name, *event)) event->due.insert(each.name);
  }
  const auto since = settings_.begin() + static_cast<ptrdiff_t>(event->first_settings);
  Expect(std::any_of(since, settings_.end(),
                     [](const PushSettings& each) { return !each.subscribers.empty(); }),
         "without subscribers, the jobs wait", *event, topic_);
}

void TopicJudge::OnArrival(const std::string& queue, const PayloadView& payload) {
  ++stats_->pushed_copies;
  Event& event = events_.at(std::string(payload.body));
  Expect(CountWanting(queue, event) > 0, "a subscriber gets only matching jobs", event, queue);
  Expect(event.arrived.insert(queue).second &&
             (settings_.back().mode == PushMode::kMulticast || event.arrived.size() == 1),
         "a subscribing queue gets one copy", event, queue);
  Expect(payload.group == event.group, "a copy keeps its group", event, queue);
  if (event.group.empty()) return;
  ++stats_->ordered_pushes;
  JobId& latest = latest_[{queue, event.group}];
  Expect(latest < event.id || !IsSteady(queue, event), "copies arrive in their group's order",
         event, queue);
  latest = std::max(latest, event.id);
}

void TopicJudge::OnRequest(const PushAttempt& attempt) {
  ++stats_->pushes;
  const std::string& name = attempt.settings->subscribers[attempt.subscriber].name;
  const Event& event = *jobs_.at(attempt.job.id);
  Expect(CountWanting(name, event) > 0, "a subscriber gets only matching jobs", event, name);
}

std::string TopicJudge::Missing() const {
  for (const auto& [body, event] : events_) {
    if (!event.has_left) return absl::StrCat("job ", event.id.value(), " is still in the topic");
    for (const std::string& queue : event.due) {
      if (event.needs_all ? event.arrived.contains(queue) : !event.arrived.empty()) continue;
      return absl::StrCat("job ", event.id.value(), " is not in ", queue);
    }
  }
  return "";
}

}  // namespace holdfast::sim
