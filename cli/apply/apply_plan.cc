#include "cli/apply/apply_plan.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "cli/apply/apply_checks.h"
#include "cli/apply/apply_review.h"
#include "cli/apply/group_section.h"
#include "cli/apply/omitted_keys.h"
#include "cli/apply/push_section.h"
#include "cli/apply/queue_section.h"
#include "cli/apply/schedule_section.h"
#include "cli/apply/sqs_section.h"
#include "cli/apply/stored_setup.h"
#include "cli/apply/url_screen.h"
#include "cli/flags/label_flags.h"
#include "cli/push/push_requests.h"
#include "queue/model/group_record.h"
#include "server/api/message_options.h"

namespace holdfast {
namespace {

template <class Response, class Request>
std::function<absl::Status(Client*)> ApplyCallOf(const std::string& path, const Request& request) {
  return [path, request](Client* client) { return client->Call<Response>(path, request).status(); };
}

// The names of the stored subscribers that `wanted` lacks.
std::string DroppedSubscriberNames(const push::v1::GetPushResponse& stored,
                                   const push::v1::PushSettings& wanted, const UrlScreen& screen) {
  std::set<std::string> names;
  for (const push::v1::Subscriber& each : stored.settings().subscribers())
    names.insert(each.name());
  for (const push::v1::Subscriber& each : wanted.subscribers()) names.erase(each.name());
  return absl::StrJoin(names, ", ", [&screen](std::string* out, const std::string& name) {
    *out += screen.Name(name);
  });
}

class ApplyPlanner {
 public:
  ApplyPlanner(PruneOptions options, TtlReach ttl, Client* client)
      : options_(std::move(options)), ttl_(ttl), client_(client), review_(client) {}

  absl::StatusOr<ApplyPlan> Plan(const std::vector<YamlNode>& queues) {
    ASSIGN_OR_RETURN(node_, client_->GetNodeInfo());
    ASSIGN_OR_RETURN(defaults_, client_->Call(&v1::Holdfast::Stub::GetQueueDefaults,
                                              v1::GetQueueDefaultsRequest()));
    ASSIGN_OR_RETURN(undeclared_, FetchScheduleNames(client_));
    for (const YamlNode& section : queues) RETURN_IF_ERROR(PlanQueue(section));
    RETURN_IF_ERROR(CheckNewRedrives());
    if (options_.prefix.has_value()) RETURN_IF_ERROR(PruneOtherQueues(*options_.prefix, queues));
    if (options_.prune && !options_.prefix.has_value() && !undeclared_.empty()) {
      plan_.notes.push_back(
          absl::StrCat("kept the schedules of queues that are not in the file, such as ",
                       undeclared_.begin()->first, ". To prune them too, add --prefix or --all"));
    }
    RETURN_IF_ERROR(CheckPruning("schedules and push settings", settings_));
    RETURN_IF_ERROR(CheckPruning("overrides of groups", groups_));
    NoteUnusedRetroactiveTtl();
    for (const auto& [queue, names] : undeclared_) review_.AddKeptSchedules(queue, names);
    ASSIGN_OR_RETURN(plan_.warnings, review_.Finish());
    const auto rank = [this](const ApplyStep& step) {
      const bool makes_room = step.kind == Kind::kGroup && crowded_.contains(step.queue);
      return std::pair(step.action == Action::kDelete && !makes_room, step.kind);
    };
    std::stable_sort(plan_.steps.begin(), plan_.steps.end(),
                     [&rank](const ApplyStep& a, const ApplyStep& b) { return rank(a) < rank(b); });
    return std::move(plan_);
  }

 private:
  using Action = ApplyStep::Action;
  using Kind = ApplyStep::Kind;

  struct Tally {
    size_t declared = 0;
    size_t pruned = 0;
  };

  // A file that was cut off can still be valid.
  absl::Status CheckPruning(const char* what, const Tally& tally) const {
    if (tally.pruned <= tally.declared || options_.force) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "--prune would delete more ", what, " (", tally.pruned, ") than the file declares (",
        tally.declared, "), so nothing was changed. If the file is complete, add --force"));
  }

  void NoteUnusedRetroactiveTtl() {
    if (retimes_ || ttl_ != TtlReach::kAllJobs) return;
    plan_.notes.emplace_back(
        "the file changes no ttl, so --retroactive-ttl does nothing. For an earlier change, run "
        "holdfast queue set QUEUE --ttl TTL --retroactive-ttl");
  }

  // Adds the step, or returns false if it changes nothing. A section is null where the thing does
  // not exist.
  bool Add(const YamlNode& before, ApplyStep step, const YamlNode& after) {
    if (before.kind == YamlNode::Kind::kNull) step.action = Action::kCreate;
    if (after.kind == YamlNode::Kind::kNull) step.action = Action::kDelete;
    step.differences = DiffSections(before, after);
    if (step.action == Action::kDelete) ++settings_.pruned;
    if (step.action == Action::kUpdate && step.differences.empty()) return false;
    plan_.steps.push_back(std::move(step));
    return true;
  }

  absl::Status PlanQueue(const YamlNode& section) {
    const absl::StatusOr<v1::Queue> found = client_->GetQueue(section.key);
    if (!absl::IsNotFound(found.status()))
      RETURN_IF_ERROR(AtFilePlace(section.Place(), found.status()));
    const v1::Queue stored = ComparableQueue(found.value_or(v1::Queue()), level());
    applied_ = AppliedSettings(found.value_or(v1::Queue()));
    declared_ = AppliedSettings();
    RETURN_IF_ERROR(PlanOptions(section, stored));
    if (const YamlNode* const schedules = section.Find("schedules")) {
      RETURN_IF_ERROR(schedules->Expect(YamlNode::Kind::kMap));
      for (const YamlNode& each : schedules->children)
        RETURN_IF_ERROR(PlanSchedule(each, section.key));
    }
    RETURN_IF_ERROR(PruneSchedules(section.key));
    const YamlNode* const pushing = section.Find("push");
    RETURN_IF_ERROR(pushing == nullptr ? PrunePush(stored)
                                       : PlanPush(*pushing, section.key, stored));
    // Last, because groups can exceed the limit of AppliedSettings.
    const YamlNode none;
    const YamlNode* const groups = section.Find("groups");
    RETURN_IF_ERROR(PlanGroups(groups == nullptr ? none : *groups, section.key, stored));
    const bool is_recorded = node_.feature_level() != 0;  // not at a node of 0.5.0
    if (is_recorded && declared_ != applied_) plan_.applied[section.key] = declared_;
    return absl::OkStatus();
  }

  // 0 with a node that does not report it.
  FeatureLevel level() const { return FeatureLevel(node_.feature_level()); }

  // The same as Add for a declared section, whose omitted keys it reviews.
  bool AddDeclared(const YamlNode& before, ApplyStep step, const YamlNode& after,
                   const YamlNode& section) {
    NoteAppliedKeys(step, section, after, &declared_);
    if (!Add(before, std::move(step), after)) return false;
    review_.AddStep(plan_.steps.back(), section, applied_);
    return true;
  }

  absl::Status PlanOptions(const YamlNode& section, const v1::Queue& stored) {
    ASSIGN_OR_RETURN(v1::Queue wanted, ReadQueueSection(section, defaults_.retry_policy()));
    wanted = ComparableQueue(std::move(wanted), level());
    RETURN_IF_ERROR(CompleteSqsSettings(section, stored, &wanted));
    for (std::string& note : SqsNotesOf(section, stored, wanted))
      plan_.notes.push_back(std::move(note));
    if (FindRedrivePolicy(section) != nullptr && !wanted.dead_letter_queue().empty() &&
        wanted.dead_letter_queue() != stored.dead_letter_queue()) {
      new_redrives_.emplace_back(&section, wanted.dead_letter_queue());
    }
    wanted_[section.key] = wanted;
    v1::UpdateQueueRequest request = QueueUpdateBetween(stored, wanted);
    ApplyStep step = {.kind = Kind::kQueue, .queue = section.key, .place = section.Place()};
    for (const std::string& path : request.update_mask().paths()) {
      if (path == "dead_letter_queue" && !wanted.dead_letter_queue().empty()) {
        step.permissions.emplace_back(auth::Permission::kEnqueue, wanted.dead_letter_queue());
      }
      if (path == "ttl" && ttl_ == TtlReach::kAllJobs) {
        request.set_retroactive_ttl(true);
        retimes_ = true;
      }
    }
    review_.AddQueue(section, stored, request);
    const YamlNode before = stored.name().empty() ? YamlNode() : WriteQueueSection(stored);
    const YamlNode after = WriteQueueSection(wanted);
    step.differences = DiffSections(before, after);
    // A reset applies only to the values that were reviewed.
    if (!OmittedKeysOf(step, section, AppliedSettings()).empty()) {
      request.set_expected_revision(stored.revision());
    }
    // A request with any reserved label replaces them all.
    if (HasReservedLabels(request.queue()) && applied_ != AppliedSettings()) {
      (*request.mutable_queue()->mutable_labels())[kAppliedLabel] = applied_.Text();
    }
    step.run = ApplyCallOf<v1::Queue>("/holdfast.v1.Holdfast/UpdateQueue", request);
    if (!stored.name().empty() && after.children.empty() && request.update_mask().paths().empty())
      plan_.keeps.push_back(step);
    AddDeclared(before, std::move(step), after, section);
    return absl::OkStatus();
  }

  absl::Status CheckNewRedrives() {
    for (const auto& [section, name] : new_redrives_) {
      const auto declared = wanted_.find(name);
      const absl::StatusOr<v1::Queue> target = declared == wanted_.end()
                                                   ? client_->GetQueue(name)
                                                   : absl::StatusOr<v1::Queue>(declared->second);
      // The permission to send letters to a queue does not include inspecting it.
      if (absl::IsPermissionDenied(target.status())) continue;
      if (!absl::IsNotFound(target.status()))
        RETURN_IF_ERROR(AtFilePlace(section->Place(), target.status()));
      RETURN_IF_ERROR(CheckRedriveTarget(*section, target.value_or(v1::Queue())));
    }
    return absl::OkStatus();
  }

  absl::Status PlanGroups(const YamlNode& groups, const std::string& queue,
                          const v1::Queue& found) {
    ASSIGN_OR_RETURN(OverridesByGroup stored, FetchStoredOverrides(found, client_));
    const size_t before = stored.size();
    review_.AddGroups(groups, queue, stored, options_);
    ASSIGN_OR_RETURN(GroupChanges changes, CompareGroups(groups, queue, std::move(stored)));
    if (!options_.prune && !changes.removals.empty()) {
      const size_t more = changes.removals.size() - 1;
      plan_.notes.push_back(absl::StrCat("the limits of group ", changes.removals.front().name,
                                         more == 0 ? "" : absl::StrCat(" and ", more, " more"),
                                         " of queue ", queue,
                                         " are not in the file. To delete them, add --prune"));
      changes.removals.clear();
      changes.freed = 0;
    }
    if (changes.overridden - changes.freed > kOverriddenGroupsMax) {
      return absl::FailedPreconditionError(
          absl::StrCat(groups.Place(), changes.overridden - changes.freed, " groups of queue ",
                       queue, " would have overrides, but the limit is ", kOverriddenGroupsMax,
                       ". Put the most common limits into the queue's options, or add --prune"));
    }
    if (before + changes.updates.size() > kOverriddenGroupsMax) crowded_.insert(queue);
    std::map<std::string, const YamlNode*> sections;
    for (const YamlNode& section : groups.children) sections[section.key] = &section;
    for (const ApplyStep& step : changes.updates) {
      review_.AddStep(step, *sections.at(step.name), applied_);
    }
    for (const YamlNode& group : changes.written.children) {
      NoteAppliedKeys({.kind = Kind::kGroup, .name = group.key}, group, group, &declared_);
    }
    groups_.declared += groups.children.size();
    groups_.pruned += changes.removals.size();
    std::ranges::move(changes.removals, std::back_inserter(plan_.steps));
    std::ranges::move(changes.updates, std::back_inserter(plan_.steps));
    return absl::OkStatus();
  }

  absl::Status PlanSchedule(const YamlNode& section, const std::string& queue) {
    ++settings_.declared;
    ASSIGN_OR_RETURN(const DeclaredSchedule wanted,
                     ReadScheduleSection(section, queue, node_.body_bytes_max()));
    std::optional<schedule::v1::Schedule> stored;
    if (undeclared_[queue].erase(section.key) > 0) {
      ASSIGN_OR_RETURN(stored, FetchStoredSchedule(queue, client_, section.key));
    }
    YamlNode before = stored.has_value() ? WriteScheduleSection(*stored) : YamlNode();
    if (wanted.result.dedup_scope_omitted()) {
      // That is how old data stores a key without a scope.
      schedule::v1::Schedule older = wanted.result;
      older.clear_dedup_scope_omitted();
      if (DiffSections(before, WriteScheduleSection(older)).empty())
        before = WriteScheduleSection(wanted.result);
    }
    const YamlNode after = WriteScheduleSection(wanted.result);
    // The server has further rules for a new timing.
    const YamlNode* const cron = section.Find("cron");
    for (const KeyDifference& difference : DiffSections(before, after)) {
      if (cron == nullptr || (difference.key != "cron" && difference.key != "time-zone")) continue;
      schedule::v1::PreviewScheduleRequest request;
      *request.mutable_timing() = wanted.request.timing();
      const auto ticks = client_->Call<schedule::v1::PreviewScheduleResponse>(
          SchedulesMethodPath("PreviewSchedule"), request);
      RETURN_IF_ERROR(AtFilePlace(cron->Place(), ticks.status()));
      break;
    }
    ApplyStep step = {
        .kind = Kind::kSchedule, .queue = queue, .name = section.key, .place = section.Place()};
    step.permissions.emplace_back(auth::Permission::kEnqueue, queue);
    step.run = ApplyCallOf<schedule::v1::PutScheduleResponse>(SchedulesMethodPath("PutSchedule"),
                                                              wanted.request);
    if (AddDeclared(before, std::move(step), after, section)) {
      review_.AddSchedule(plan_.steps.back(), stored, wanted.request);
    }
    return absl::OkStatus();
  }

  absl::Status PlanPush(const YamlNode& section, const std::string& queue, const v1::Queue& found) {
    ++settings_.declared;
    absl::StatusOr<push::v1::GetPushResponse> stored = FetchStoredPush(found, client_);
    RETURN_IF_ERROR(AtFilePlace(section.Place(), stored.status()));
    ASSIGN_OR_RETURN(const DeclaredPush declared, ReadPushSection(section, queue, *stored));
    const push::v1::UpdatePushRequest& request = declared.request;
    // The request leaves these subscribers, so the comparison must not see them.
    if (!declared.has_subscribers && stored->has_settings()) {
      stored->mutable_settings()->clear_subscribers();
    }
    const UrlScreen screen(section);
    const std::string dropped = DroppedSubscriberNames(*stored, request.settings(), screen);
    if (!dropped.empty()) {
      plan_.notes.push_back(absl::StrCat(section.Place(), "the list of subscribers of queue ",
                                         queue, " removes ", dropped));
    }
    ApplyStep step = {.kind = Kind::kPush, .queue = queue, .place = section.Place()};
    for (const PushRotationRequest& rotation : declared.rotations) {
      ApplyStep& rotate = plan_.steps.emplace_back(step);
      rotate.kind = rotation.subscriber.has_value() ? Kind::kSubscriberSecret : Kind::kSecret;
      rotate.name = screen.Name(rotation.subscriber.value_or(""));
      rotate.run = [rotation](Client* client) {
        return SendPushRotation(rotation, client).status();
      };
    }
    const std::string& error_queue = request.settings().error_queue();
    if (!error_queue.empty() &&
        std::ranges::count(request.update_mask().paths(), "error_queue") > 0) {
      step.permissions.emplace_back(auth::Permission::kEnqueue, error_queue);
    }
    step.permissions.emplace_back(auth::Permission::kWork, queue);
    for (const push::v1::Subscriber& each : request.settings().subscribers()) {
      if (!each.queue().empty())
        step.permissions.emplace_back(auth::Permission::kEnqueue, each.queue());
    }
    step.run = [request](Client* client) { return SendPushUpdate(request, client).status(); };
    step.rehearse = [request](Client* client) { return RehearsePushUpdate(request, client); };
    review_.AddPush(section, stored->settings(), request, applied_, options_);
    const YamlNode before =
        stored->has_settings() ? screen.Section(WritePushSection(stored->settings())) : YamlNode();
    AddDeclared(before, std::move(step), screen.Section(WritePushSection(request.settings())),
                section);
    for (const push::v1::Subscriber& each : request.settings().subscribers()) {
      NoteAppliedSubscriber(each, &declared_);
    }
    return absl::OkStatus();
  }

  absl::Status PruneSchedules(const std::string& queue) {
    if (!options_.prune) review_.AddKeptSchedules(queue, undeclared_[queue]);
    for (const std::string& name : undeclared_[queue]) {
      if (!options_.prune) {
        plan_.notes.push_back(absl::StrCat("schedule ", name, " of queue ", queue,
                                           " is not in the file. To delete it, add --prune"));
        continue;
      }
      ASSIGN_OR_RETURN(const YamlNode before, FetchScheduleSection(queue, client_, name));
      schedule::v1::DeleteScheduleRequest request;
      request.set_queue(queue);
      request.set_name(name);
      ApplyStep step = {.kind = Kind::kSchedule, .queue = queue, .name = name};
      step.run = ApplyCallOf<schedule::v1::DeleteScheduleResponse>(
          SchedulesMethodPath("DeleteSchedule"), request);
      Add(before, std::move(step), YamlNode());
    }
    undeclared_.erase(queue);
    return absl::OkStatus();
  }

  absl::Status PrunePush(const v1::Queue& queue) {
    if (!queue.pushes()) return absl::OkStatus();
    if (!options_.prune) {
      plan_.notes.push_back(absl::StrCat("the subscribers of queue ", queue.name(),
                                         " are not in the file. To delete them, add --prune"));
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const auto stored, FetchStoredPush(queue, client_));
    push::v1::DeletePushRequest request;
    request.set_queue(queue.name());
    ApplyStep step = {.kind = Kind::kPush, .queue = queue.name()};
    step.run = ApplyCallOf<push::v1::DeletePushResponse>(PushMethodPath("DeletePush"), request);
    Add(UrlScreen(YamlNode()).Section(WritePushSection(stored.settings())), std::move(step),
        YamlNode());
    return absl::OkStatus();
  }

  absl::Status PruneOtherQueues(const std::string& prefix, const std::vector<YamlNode>& sections) {
    std::set<std::string> names;
    for (const YamlNode& section : sections) names.insert(section.key);
    ASSIGN_OR_RETURN(const std::vector<v1::Queue> queues, FetchStoredQueues(prefix, client_));
    for (const v1::Queue& queue : queues) {
      if (names.contains(queue.name())) continue;
      RETURN_IF_ERROR(PlanGroups(YamlNode(), queue.name(), queue));
      RETURN_IF_ERROR(PruneSchedules(queue.name()));
      RETURN_IF_ERROR(PrunePush(queue));
      plan_.notes.push_back(absl::StrCat("queue ", queue.name(),
                                         " is not in the file. It keeps its jobs and options until "
                                         "you run holdfast queue delete"));
    }
    return absl::OkStatus();
  }

  const PruneOptions options_;
  const TtlReach ttl_;
  Client* const client_;
  ApplyReview review_;
  AppliedSettings applied_;   // of the current queue, by the last apply
  AppliedSettings declared_;  // the same, by this one
  bool retimes_ = false;      // a step has retroactive_ttl
  v1::NodeInfo node_;
  v1::QueueDefaults defaults_;
  std::map<std::string, v1::Queue> wanted_;
  std::vector<std::pair<const YamlNode*, std::string>> new_redrives_;  // sources and their targets
  ScheduleNamesByQueue undeclared_;  // the stored schedules that the plan has not covered yet
  std::set<std::string> crowded_;    // queues whose new overrides may need the room of pruned ones
  Tally settings_;                   // schedules and push settings
  Tally groups_;
  ApplyPlan plan_;
};

}  // namespace

absl::StatusOr<ApplyPlan> PlanApply(const std::vector<YamlNode>& queues,
                                    const PruneOptions& options, TtlReach ttl, Client* client) {
  return ApplyPlanner(options, ttl, client).Plan(queues);
}

}  // namespace holdfast
