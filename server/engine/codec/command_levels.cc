#include "server/engine/codec/command_levels.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <variant>

#include "queue/model/command_traits.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/command_switch.h"
#include "server/engine/codec/holder_command_codec.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/job_spec_codec.h"
#include "server/engine/codec/naming_key_levels.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/outbox_command_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/push_receipts.h"

namespace holdfast {
namespace {

FeatureLevel LevelOfBody(const EnqueueCommand& body) {
  FeatureLevel level = body.batch.has_value() ? kLevelOfOutbox : kFirstLevel;
  if (body.batch.has_value() && body.batch->strict) level = kLevelOfBatchTies;
  if (body.batch.has_value() && BatchHasNamingKey(*body.batch)) level = kLevelOfNamingKeys;
  if (body.existence == Existence::kRequire) level = std::max(level, kLevelOfConditions);
  if (!body.pending.none()) level = std::max(level, kLevelOfPending);
  if (body.edits != JobId()) level = std::max(level, kLevelOfEdits);
  if (body.has_typed_payloads) level = std::max(level, kLevelOfTypedPayloads);
  if (body.revision != QueueRevision()) level = std::max(level, kLevelOfRevisions);
  for (const JobSpec& job : body.jobs) level = std::max(level, LevelOfJobSpec(job));
  return level;
}
FeatureLevel LevelOfBody(const ReserveCommand& body) {
  if (body.knows_waits) return kLevelOfWaits;
  if (body.turn != 0) return kLevelOfQueueTurns;
  if (body.notes_start) return kLevelOfLateLeases;
  return body.revision != QueueRevision() ? kLevelOfRevisions : kFirstLevel;
}
FeatureLevel LevelOfBody(const KickCommand& body) {
  return body.takes_sleepers ? kLevelOfWaits : kFirstLevel;
}
bool IsStepOfWaits(std::string_view step) { return KindOfStep(step) > StepKind::kReset; }
FeatureLevel LevelOfBody(const CompleteCommand& body) {
  if (body.successor.has_value()) return kLevelOfSuccessors;
  if (body.unread.has_value()) return kLevelOfWaits;
  if (body.wait.has_value() || body.progress.has_value() ||
      std::ranges::any_of(body.steps, IsStepOfWaits) ||
      (body.mode == CompleteMode::kContinue && !body.follow_ups.empty())) {
    return kLevelOfWaits;
  }
  if (std::ranges::any_of(body.follow_ups, HasNamingKey)) return kLevelOfNamingKeys;
  if (body.mode >= CompleteMode::kSuspend || !body.steps.empty() || body.seen_steps != 0 ||
      body.result.only_for_parent) {
    return kLevelOfWorkflows;
  }
  return body.follow_ups.size() > kFewFollowUpsMax ? kLevelOfFollowUpLists : kFirstLevel;
}
FeatureLevel LevelOfBody(const SettlePushCommand& body) {
  if (body.next.job != JobId()) return kLevelOfPushChains;
  if (std::ranges::any_of(body.follow_ups, HasNamingKey)) return kLevelOfNamingKeys;
  return body.result.only_for_parent ? kLevelOfWorkflows : kFirstLevel;
}
FeatureLevel LevelOfBody(const FinishBatchCommand& body) {
  return std::ranges::any_of(body.follow_ups, HasNamingKey) ? kLevelOfNamingKeys : kFirstLevel;
}
FeatureLevel LevelOfBody(const MoveCommand& body) {
  if (HasPushStatuses(body)) return kLevelOfPushReceipts;
  return body.as_letters ? kLevelOfDraining : kFirstLevel;
}
FeatureLevel LevelOfBody(const DeliverCommand& body) {
  const auto has_kept_steps = [](const Arrival& each) {
    return each.kept_bytes.has_value() || !each.inherited.empty();
  };
  if (std::ranges::any_of(body.arrivals, has_kept_steps)) return kLevelOfWaits;
  if (std::ranges::any_of(body.arrivals, &Arrival::awaits_descendants)) return kLevelOfWaits;
  if (std::ranges::any_of(body.arrivals, IsStepOfWaits, &Arrival::step)) return kLevelOfWaits;
  if (std::ranges::any_of(body.arrivals, HasNamingKey, &Arrival::job)) return kLevelOfNamingKeys;
  const auto is_for_pushes = [](const Arrival& each) {
    return HasPushReceipts(each.job.payload) || HasInheritedTtlMark(each.job.payload);
  };
  if (std::ranges::any_of(body.arrivals, is_for_pushes)) return kLevelOfPushReceipts;
  const auto is_of_workflow = [](const Arrival& arrival) {
    return arrival.parent != JobId() || arrival.depth != 0 || arrival.job.role != JobRole::kPlain;
  };
  if (std::ranges::any_of(body.arrivals, is_of_workflow)) return kLevelOfWorkflows;
  return std::ranges::any_of(body.arrivals, &Arrival::is_retry) ? kLevelOfDraining : kFirstLevel;
}
FeatureLevel LevelOfBody(const KickJobsCommand& body) {
  return body.steps.empty() ? kFirstLevel : kLevelOfWaits;
}
FeatureLevel LevelOfBody(const CancelChildrenCommand& body) {
  const bool has_cleanup =
      std::ranges::count(body.follow_ups, JobRole::kPlain, &AddressedJob::role) > 0;
  return has_cleanup || !body.waits.empty() ? kLevelOfWaits : kFirstLevel;
}
FeatureLevel LevelOfBody(const TickCommand& body) {
  return body.job.has_value() ? LevelOfJobSpec(*body.job) : kFirstLevel;
}
FeatureLevel LevelOfBody(const DeleteCommand& body) {
  if (body.rule == LeaseRule::kIssued) return kLevelOfIssuedTokens;
  if (std::ranges::any_of(body.results, &ResultView::only_for_parent)) return kLevelOfWorkflows;
  if (body.rule == LeaseRule::kLatest) return kLevelOfLateLeases;
  return HasDeleteReport(body) ? kLevelOfHistory : kFirstLevel;
}
FeatureLevel LevelOfBody(const DeleteJobCommand& body) {
  if (body.result.has_value()) return kLevelOfWorkflows;
  return body.keep_seconds != 0 ? kLevelOfHistory : kFirstLevel;
}
FeatureLevel LevelOfBody(const TouchCommand& body) {
  if (body.rule == LeaseRule::kLatest) return kLevelOfLateLeases;
  if (body.new_token) return kLevelOfConditions;
  return body.progress.has_value() ? kLevelOfHistory : kFirstLevel;
}
FeatureLevel LevelOfBody(const PurgeQueueCommand& body) {
  if (body.rejects_waiting) return kLevelOfGuards;
  if (body.forgets_keys) return kLevelOfForgottenKeys;
  return (body.states & kPurgeFinished) != 0 ? kLevelOfHistory : kFirstLevel;
}
FeatureLevel LevelOfBody(const PauseQueueCommand& body) {
  return body.reason.empty() ? kFirstLevel : kLevelOfPauseReasons;
}
template <class Body>
FeatureLevel LevelOfNewOptions(const Body& body) {
  const bool sets_now = (body.fields & kFieldOf<&QueueOptions::cancel_mode>) != 0 &&
                        body.options.cancel_mode == CancelMode::kNow;
  return sets_now ? kLevelOfKeptOrder : LevelOfOptions(body.fields);
}

FeatureLevel LevelOfBody(const PutQueueOptionsCommand& body) { return LevelOfNewOptions(body); }
FeatureLevel LevelOfBody(const ConfigureQueueCommand& body) {
  static_assert(kLevelOfPushFilters == kLevelOfPushOptions, "both have the same prefix");
  const bool has_options = body.push.has_value() && body.push->starts_with(kPushOptionsPrefix);
  const bool has_level8 = body.push.has_value() && body.push->starts_with(kPushLevel8Prefix);
  const bool retimes = body.retimes_ttl || body.delay_change.has_value();
  return std::max({LevelOfNewOptions(body), has_options ? kLevelOfPushOptions : kFirstLevel,
                   has_level8 ? kLevelOfPushPace : kFirstLevel,
                   retimes ? kLevelOfRetiming : kFirstLevel});
}
FeatureLevel LevelOfBody(const UpdateGroupCommand& body) {
  const bool has_cap = ((body.fields | body.overrides.fields()) & kOverrideMaxJobs) != 0;
  return has_cap ? kLevelOfGroupCaps : kFirstLevel;
}
FeatureLevel LevelOfBody(const RaiseLevelCommand& body) { return body.level; }
FeatureLevel LevelOfBody(const CloseHolderCommand& body) {
  if (body.end == HolderEnd::kLeft) return kLevelOfLeftHolders;
  return body.end == HolderEnd::kOrderly ? kFirstLevel : kLevelOfLosses;
}
FeatureLevel LevelOfBody(const AbandonCommand& body) {
  return HasTakeoverFields(body) ? kLevelOfTakeovers : kFirstLevel;
}
FeatureLevel LevelOfBody(const ReportCommand& body) {
  return body.holder.has_slots() ? kLevelOfTakeovers : kFirstLevel;
}
FeatureLevel LevelOfBody(const ExpireCommand& body) {
  return body.order == DueOrder::kOldestFirst ? kFirstLevel : kLevelOfDueOrder;
}
FeatureLevel LevelOfBody(const ReleaseCommand& body) {
  if (body.rule == LeaseRule::kLatest) return kLevelOfLateLeases;
  if (body.hold_group != LogDuration()) return kLevelOfGroups;
  if (body.hold != LogDuration()) return kLevelOfRates;
  return body.failure.empty() ? kFirstLevel : kLevelOfFailureRecords;
}
FeatureLevel LevelOfBody(const BuryCommand& body) {
  if (body.rule == LeaseRule::kLatest) return kLevelOfSlots;
  return body.failure.empty() ? kFirstLevel : kLevelOfFailureRecords;
}
FeatureLevel LevelOfBody(const PutScheduleCommand& body) {
  if (body.spec.starts_with(kNamingSchedulePrefix)) return kLevelOfNamingKeys;
  // A definition that needs level 6 starts with these bytes (server/services/schedule/FORMAT.md).
  return body.spec.starts_with("\x02\x06") ? kLevelOfExtendedCron : kLevelOfSchedules;
}
template <class Body>
FeatureLevel LevelOfBody(const Body&) {
  return kFirstLevel;
}

// A command may name options that `level` does not have, if it leaves them at their defaults.
template <class Body>
void DropUnknownDefaults(FeatureLevel level, Body* body) {
  const uint32_t used = NonDefaultOptions(body->options, ~OptionFieldsUpTo(level));
  // A rejection then names the level that the options need, and no later one.
  body->fields &= OptionFieldsUpTo(std::max(level, LevelOfOptions(used)));
}

}  // namespace

FeatureLevel LevelOfIdentity(const RequestIdentity& request) {
  if (request.in_series()) return kLevelOfRequestSeries;
  return request.has_digest() && request.lifetime > kRequestLifetimeMax ? kLevelOfGuards
                                                                        : kFirstLevel;
}

FeatureLevel LevelNeededBy(const Command& command) {
  FeatureLevel level = std::visit(
      []<class Body>(const Body& body) {
        return std::max(kTraitsOf<Body>.level, LevelOfBody(body));
      },
      command.body);
  level = std::max(level, LevelOfIdentity(command.request));
  if (IsSwitchedOn(command.body)) level = std::max(level, kLevelOfSwitches);
  level = std::max(level, LevelOfRejections(command.rejects));
  return command.scope.empty() ? level : std::max(level, kLevelOfScopes);
}

bool DropUnknownOptions(FeatureLevel level, CommandBody* body) {
  if (auto* put = std::get_if<PutQueueOptionsCommand>(body)) {
    DropUnknownDefaults(level, put);
  } else if (auto* configure = std::get_if<ConfigureQueueCommand>(body)) {
    DropUnknownDefaults(level, configure);
  } else {
    return false;
  }
  return true;
}

bool DropSafeDefaults(FeatureLevel level, Command* command) {
  if (level >= kLevelOfSwitches || std::holds_alternative<PauseQueueCommand>(command->body)) {
    return false;
  }
  if (bool* const flag = SwitchOf(command->body)) *flag = false;
  if (auto* const purge = std::get_if<PurgeQueueCommand>(&command->body)) {
    purge->rejects_waiting = false;
  }
  command->rejects = {.causes = command->rejects.causes, .is_dry_run = command->rejects.is_dry_run};
  RequestIdentity& request = command->request;
  if (!request.in_series()) request.lifetime = std::min(request.lifetime, kRequestLifetimeMax);
  const auto drop_now = []([[maybe_unused]] auto& body) {
    if constexpr (requires { body.options.cancel_mode; }) {
      if (body.options.cancel_mode == CancelMode::kNow)
        body.options.cancel_mode = CancelMode::kAuto;
    }
  };
  std::visit(drop_now, command->body);
  return true;
}

}  // namespace holdfast
