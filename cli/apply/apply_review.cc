#include "cli/apply/apply_review.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/warnings/warning_table.h"
#include "cli/apply/omitted_keys.h"
#include "cli/apply/stored_setup.h"
#include "cli/flags/limit_words.h"
#include "cli/queues/override_commands.h"
#include "queue/model/option_table.h"
#include "server/api/message_options.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/rpc/push_messages.h"
#include "server/services/push/settings/subscriber_warnings.h"
#include "server/services/schedule/schedule_messages.h"
#include "server/services/schedule/schedule_warnings.h"

namespace holdfast {
namespace {

// The defaults if the API would refuse the options. The machine accepts more than it does.
QueueOptions ReviewedOptionsOf(const v1::Queue& queue) {
  QueueOptions options;
  return ReadQueueOptions(queue, &options) == nullptr ? options : QueueOptions();
}

// The result points into the request.
std::optional<ScheduleSpec> ReviewedSpecOf(const schedule::v1::PutScheduleRequest& request) {
  ScheduleSpec spec;
  if (CheckScheduleSpec(request, UINT32_MAX, &spec) != nullptr) return std::nullopt;
  return spec;
}

// `holdfast export` writes every key of a policy, and 0 for no limit.
bool HasWholeRetryPolicy(const YamlNode& section) {
  return section.Find("backoff-min") != nullptr && section.Find("backoff-max") != nullptr &&
         section.Find("backoff-multiplier") != nullptr;
}

std::optional<uint64_t> ReservedLimitOf(const v1::GroupOverrides& overrides) {
  if (!overrides.has_max_reserved()) return std::nullopt;
  return overrides.max_reserved();
}

schedule::v1::PutScheduleRequest PutRequestOf(const schedule::v1::Schedule& stored) {
  schedule::v1::PutScheduleRequest request;
  *request.mutable_timing() = stored.timing();
  *request.mutable_job() = stored.job();
  return request;
}

// Only the name, the target and the filter.
PushSubscriber ReviewedSubscriberOf(const std::string& queue, const push::v1::Subscriber& given) {
  push::v1::PutSubscriberRequest put;
  put.set_queue(queue);
  *put.mutable_subscriber() = given;
  PushSubscriber parsed;
  PushSubscriber subscriber;
  if (ReadPutSubscriber(put, &parsed) == nullptr) subscriber.match = parsed.match;
  subscriber.name = given.name();
  subscriber.url = given.url();
  subscriber.queue = given.queue();
  return subscriber;
}

// The stored subscribers whose loss or narrower filter the file's author may not know of.
PushSettings GuardedSubscribers(const std::string& queue, const push::v1::PushSettings& stored,
                                const PushSettings& after, const AppliedSettings& applied) {
  PushSettings guarded;
  for (const push::v1::Subscriber& old : stored.subscribers()) {
    const bool stays = std::ranges::any_of(after.subscribers, [&old](const PushSubscriber& each) {
      return each.queue == old.queue() && (each.url == old.url() || each.name == old.name());
    });
    if (stays && applied.Has(SettingOfSubscriber(old))) continue;
    guarded.subscribers.push_back(ReviewedSubscriberOf(queue, old));
  }
  return guarded;
}

}  // namespace

std::string ReviewedWarningCodes() {
  std::string codes;
  for (const WarningKind* const kind :
       {&kWarnGroupLimitBreaksOrder, &kWarnCronWeekdayNumbers, &kWarnCronEitherDay,
        &kWarnDelayBeyondTtl, &kWarnJobWithoutGroup, &kWarnScheduleInOtherQueue,
        &kWarnScheduleHasTwin, &kWarnSubscriberRemoved, &kWarnFilterNarrowed,
        &kWarnFilterRemoved}) {
    codes.append(codes.empty() ? "" : ",").append(kind->code);
  }
  return codes;
}

void ApplyReview::Add(const std::string& place, const SettingWarnings& found,
                      const std::string& queue) {
  for (const SettingWarning& each : found) {
    std::string detail = place + each.detail;
    if (detail.ends_with(' ')) detail.pop_back();
    warnings_.push_back({.kind = each.kind, .queue = queue, .detail = std::move(detail)});
  }
}

void ApplyReview::AddZeroLimit(const YamlNode* node, const std::string& queue) {
  if (node == nullptr || !IsZeroLimit(node->text)) return;
  Add(node->Place(), {{.kind = &kWarnZeroIsUnlimited, .detail = node->key + " is 0."}}, queue);
}

void ApplyReview::AddQueue(const YamlNode& section, const v1::Queue& stored,
                           const v1::UpdateQueueRequest& update) {
  uint32_t fields = 0;
  for (const std::string& path : update.update_mask().paths()) fields |= OptionFieldsOfPath(path);
  const QueueOptions before = ReviewedOptionsOf(stored);
  const QueueOptions after = MergeOptions(before, ReviewedOptionsOf(update.queue()), fields);
  options_[section.key] = after;
  if (IsOrderedByLimit(after) && !IsOrderedByLimit(before)) newly_ordered_.insert(section.key);
  if ((fields & kFieldOf<&QueueOptions::retry>) != 0 && !HasWholeRetryPolicy(section)) {
    AddZeroLimit(section.Find("max-attempts"), section.key);
  }
}

void ApplyReview::AddGroups(const YamlNode& groups, const std::string& queue,
                            const OverridesByGroup& stored, const PruneOptions& pruning) {
  const bool is_newly_ordered = newly_ordered_.contains(queue);
  const auto judge = [&](const std::string& group, const v1::GroupOverrides& overrides) {
    return GroupLimitWarnings(options_.at(queue), group,
                              {.max_reserved = ReservedLimitOf(overrides)});
  };
  OverridesByGroup undeclared = stored;
  for (const YamlNode& section : groups.children) {
    const auto found = undeclared.extract(section.key);
    const v1::GroupOverrides before = found.empty() ? v1::GroupOverrides() : found.mapped();
    if (!before.has_max_rate() || before.max_rate().jobs() != 0) {
      AddZeroLimit(section.Find("max-rate"), queue);
    }
    if (!before.has_max_jobs() || before.max_jobs() != 0) {
      AddZeroLimit(section.Find("max-jobs"), queue);
    }
    const YamlNode* const limit = section.Find("max-reserved");
    v1::GroupOverrides after;
    if (limit == nullptr || !ParseReservedOverride(limit->text, &after).ok()) continue;
    const bool changes = ReservedLimitOf(before) != ReservedLimitOf(after);
    if (changes) AddZeroLimit(limit, queue);
    if (changes || is_newly_ordered) Add(limit->Place(), judge(section.key, after), queue);
  }
  if (!is_newly_ordered || pruning.prune) return;
  for (const auto& [group, overrides] : undeclared) Add("", judge(group, overrides), queue);
}

void ApplyReview::AddSchedule(const ApplyStep& step,
                              const std::optional<schedule::v1::Schedule>& stored,
                              const schedule::v1::PutScheduleRequest& request) {
  const std::optional<ScheduleSpec> spec = ReviewedSpecOf(request);
  if (!spec.has_value()) return;
  const auto old_request = PutRequestOf(stored.value_or(schedule::v1::Schedule()));
  const std::optional<ScheduleSpec> old = ReviewedSpecOf(old_request);
  Add(step.place,
      ScheduleChangeWarnings(old.has_value() ? &*old : nullptr, *spec, step.queue,
                             options_.at(step.queue)),
      step.queue);
  if (step.action == ApplyStep::Action::kCreate) new_schedules_.push_back({step.place, request});
}

void ApplyReview::AddKeptSchedules(const std::string& queue, const std::set<std::string>& names) {
  for (const std::string& name : names) kept_schedules_[name].push_back(queue);
  if (!names.empty()) kept_names_[queue] = names;
}

void ApplyReview::AddPush(const YamlNode& section, const push::v1::PushSettings& stored,
                          const push::v1::UpdatePushRequest& request,
                          const AppliedSettings& applied, const PruneOptions& pruning) {
  const std::string& queue = request.queue();
  AddOmitted(section, OmittedSubscriberKeys(stored, request, applied), queue);
  PushSettings after;
  for (const push::v1::Subscriber& each : request.settings().subscribers()) {
    after.subscribers.push_back(ReviewedSubscriberOf(queue, each));
  }
  const PushSettings before = GuardedSubscribers(queue, stored, after, applied);
  for (SettingWarning found : RemovalWarnings(before, after)) {
    const bool is_removal = found.kind == &kWarnSubscriberRemoved;
    // A filter that is removed counts as omitted.
    if (found.kind == &kWarnFilterRemoved || (is_removal && pruning.prune)) continue;
    if (is_removal) {
      found.detail += " To delete them, add --prune. To keep all, leave out the key subscribers.";
    }
    Add(section.Place(), {found}, queue);
  }
}

void ApplyReview::AddStep(const ApplyStep& step, const YamlNode& section,
                          const AppliedSettings& applied) {
  AddOmitted(section, OmittedKeysOf(step, section, applied), step.queue);
}

void ApplyReview::AddOmitted(const YamlNode& section, const std::vector<std::string>& keys,
                             const std::string& queue) {
  constexpr size_t kSectionsMax = 10;  // the plan's differences show the rest
  if (keys.empty() || omitted_[queue].size() == kSectionsMax) return;
  omitted_[queue].push_back(
      absl::StrCat(section.Place(), "lacks ", absl::StrJoin(keys, ", "), "."));
}

void ApplyReview::ReviewNamesake(const NewSchedule& added) {
  const schedule::v1::PutScheduleRequest& request = added.request;
  const std::vector<std::string>& queues = kept_schedules_[request.name()];
  if (queues.size() != 1 || AreSiblingQueues(request.queue(), queues.front())) return;
  const auto other =
      FetchStoredSchedule(queues.front(), client_, request.name()).value_or(std::nullopt);
  if (!other.has_value() || other->paused()) return;
  schedule::v1::PutScheduleRequest with_other_job = request;
  *with_other_job.mutable_job() = other->job();
  const std::optional<ScheduleSpec> ours = ReviewedSpecOf(request);
  const std::optional<ScheduleSpec> theirs = ReviewedSpecOf(with_other_job);
  if (!ours.has_value() || !theirs.has_value() || !HaveSameJob(*ours, *theirs)) return;
  const std::string detail =
      absl::StrCat("The queue ", queues.front(), " keeps its schedule ", request.name(), ".");
  Add(added.place, {{.kind = &kWarnScheduleInOtherQueue, .detail = detail}}, request.queue());
}

absl::Status ApplyReview::ReviewTwins(const std::string& queue, const std::set<std::string>& kept) {
  constexpr size_t kReadsMax = 100;
  std::vector<std::pair<const NewSchedule*, ScheduleSpec>> added;
  for (const NewSchedule& each : new_schedules_) {
    if (each.request.queue() != queue) continue;
    const std::optional<ScheduleSpec> spec = ReviewedSpecOf(each.request);
    if (spec.has_value()) added.emplace_back(&each, *spec);
  }
  size_t reads = 0;
  for (const std::string& name : kept) {
    if (added.empty() || ++reads > kReadsMax) break;
    ASSIGN_OR_RETURN(const auto other, FetchStoredSchedule(queue, client_, name));
    if (!other.has_value() || other->paused()) continue;
    const schedule::v1::PutScheduleRequest request = PutRequestOf(*other);
    const std::optional<ScheduleSpec> theirs = ReviewedSpecOf(request);
    if (!theirs.has_value()) continue;
    for (const auto& [twin, ours] : added) {
      if (!AreTwinSchedules(ours, *theirs)) continue;
      const std::string detail = absl::StrCat("The queue keeps its schedule ", name, ".");
      Add(twin->place, {{.kind = &kWarnScheduleHasTwin, .detail = detail}}, queue);
      break;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<ApplyWarning>> ApplyReview::Finish() {
  for (const NewSchedule& each : new_schedules_) ReviewNamesake(each);
  for (const auto& [queue, names] : kept_names_) RETURN_IF_ERROR(ReviewTwins(queue, names));
  for (const auto& [queue, sentences] : omitted_) {
    Add("", {{.kind = &kWarnOmittedSettingReset, .detail = absl::StrJoin(sentences, " ")}}, queue);
  }
  return std::move(warnings_);
}

}  // namespace holdfast
