#include "cli/apply/group_section.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/apply/file_keys.h"
#include "cli/queues/override_commands.h"
#include "queue/model/command.h"
#include "server/api/message_group.h"

namespace holdfast {
namespace {

using OverrideParser = absl::Status (*)(const std::string&, v1::GroupOverrides*);

absl::Status ReadOverrideKey(const YamlNode* node, OverrideParser parse, v1::GroupOverrides* out) {
  if (node == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(node->Expect(YamlNode::Kind::kScalar));
  const absl::Status parsed = parse(node->text, out);
  return parsed.ok() ? parsed : node->Error(std::string(parsed.message()));
}

// Returns the overrides as the server would store them.
absl::StatusOr<v1::GroupOverrides> ReadGroupSection(const YamlNode& section,
                                                    const std::string& queue) {
  if (!IsUtf8(section.key)) return section.Error("a group's name must be UTF-8");
  v1::UpdateGroupRequest request;
  request.set_queue(queue);
  request.set_group(section.key);
  const FileKey burst_key = {"burst", "overrides.max_rate.burst"};
  RETURN_IF_ERROR(ReadFileKeys(section, {burst_key, FileKey{"paused", "overrides.paused"}},
                               {"max-reserved", "max-rate", "max-jobs"}, &request));
  v1::GroupOverrides& overrides = *request.mutable_overrides();
  const uint32_t burst = overrides.max_rate().burst();
  overrides.clear_max_rate();
  RETURN_IF_ERROR(ReadOverrideKey(section.Find("max-reserved"), ParseReservedOverride, &overrides));
  RETURN_IF_ERROR(ReadOverrideKey(section.Find("max-rate"), ParseRateOverride, &overrides));
  RETURN_IF_ERROR(ReadOverrideKey(section.Find("max-jobs"), ParseJobsOverride, &overrides));
  if (const YamlNode* const node = section.Find("burst")) {
    if (overrides.max_rate().jobs() == 0) return node->Error("needs max-rate");
    overrides.mutable_max_rate()->set_burst(burst);
  }
  Command command;
  if (const Violation violation = ToCommand(request, &command)) {
    return FileErrorOf(*violation, section,
                       {FileKey{"max-reserved", "overrides.max_reserved"},
                        FileKey{"max-rate", "overrides.max_rate"},
                        FileKey{"max-jobs", "overrides.max_jobs"}, burst_key});
  }
  v1::GroupOverrides result;
  FillOverrides(std::get<UpdateGroupCommand>(command.body).overrides, &result);
  return result;
}

YamlNode WriteGroupSection(const v1::GroupOverrides& overrides) {
  YamlNode section = YamlNode::Map();
  const auto add = [&section](const char* key, std::string text) {
    section.Add(key, YamlNode::Scalar(std::move(text)));
  };
  if (overrides.has_max_reserved()) add("max-reserved", absl::StrCat(overrides.max_reserved()));
  if (overrides.has_max_rate()) add("max-rate", FileValueOf(overrides, {"max-rate", "max_rate"}));
  if (overrides.max_rate().burst() > 1) add("burst", absl::StrCat(overrides.max_rate().burst()));
  if (overrides.has_max_jobs()) add("max-jobs", absl::StrCat(overrides.max_jobs()));
  if (overrides.paused()) add("paused", "true");
  return section;
}

bool OverridesAnything(const v1::GroupOverrides& overrides) {
  return overrides.has_max_reserved() || overrides.has_max_rate() || overrides.has_max_jobs() ||
         overrides.paused();
}

// The step's call names only the fields that differ. Without differences, it has no call.
ApplyStep GroupStepBetween(const v1::GroupOverrides& stored, v1::UpdateGroupRequest request) {
  ApplyStep step = {.kind = ApplyStep::Kind::kGroup,
                    .queue = request.queue(),
                    .name = request.group(),
                    .differences = DiffSections(WriteGroupSection(stored),
                                                WriteGroupSection(request.overrides()))};
  if (step.differences.empty()) return step;
  if (!OverridesAnything(stored)) step.action = ApplyStep::Action::kCreate;
  std::set<std::string> paths;
  for (const KeyDifference& each : step.differences) {
    paths.insert(absl::StrReplaceAll(each.key, {{"-", "_"}, {"burst", "max_rate"}}));
  }
  for (const std::string& path : paths) request.mutable_update_mask()->add_paths(path);
  step.run = [request = std::move(request)](Client* client) {
    return client->Call(&v1::Holdfast::Stub::UpdateGroup, request).status();
  };
  return step;
}

}  // namespace

absl::StatusOr<GroupChanges> CompareGroups(const YamlNode& groups, const std::string& queue,
                                           OverridesByGroup stored) {
  RETURN_IF_ERROR(groups.Expect(YamlNode::Kind::kMap));
  GroupChanges changes;
  v1::UpdateGroupRequest request;
  request.set_queue(queue);
  for (const YamlNode& section : groups.children) {
    const auto found = stored.extract(section.key);
    const v1::GroupOverrides before = found.empty() ? v1::GroupOverrides() : found.mapped();
    request.set_group(section.key);
    ASSIGN_OR_RETURN(*request.mutable_overrides(), ReadGroupSection(section, queue));
    if (section.Find("paused") == nullptr) request.mutable_overrides()->set_paused(before.paused());
    if (OverridesAnything(request.overrides())) ++changes.overridden;
    v1::GroupOverrides limits = request.overrides();
    limits.clear_paused();
    changes.written.Add(section.key, WriteGroupSection(limits));
    ApplyStep step = GroupStepBetween(before, request);
    step.place = section.Place();
    if (step.run != nullptr) changes.updates.push_back(std::move(step));
  }
  std::stable_partition(changes.updates.begin(), changes.updates.end(), [](const ApplyStep& step) {
    return step.action == ApplyStep::Action::kUpdate;
  });
  changes.overridden += stored.size();
  request.clear_overrides();
  for (const auto& [name, before] : stored) {
    request.set_group(name);
    request.mutable_overrides()->set_paused(before.paused());
    ApplyStep step = GroupStepBetween(before, request);
    step.action = ApplyStep::Action::kDelete;
    if (step.run != nullptr) changes.removals.push_back(std::move(step));
    if (!before.paused()) ++changes.freed;
  }
  return changes;
}

YamlNode WriteGroupsKey(const OverridesByGroup& stored) {
  YamlNode groups = YamlNode::Map();
  for (const auto& [name, overrides] : stored) {
    v1::GroupOverrides limits = overrides;
    limits.clear_paused();
    if (!OverridesAnything(limits)) continue;
    YamlNode section = WriteGroupSection(limits);
    for (YamlNode& limit : section.children) {
      if (limit.text == "0") limit.text = "unlimited";
    }
    groups.Add(name, std::move(section));
  }
  return groups;
}

}  // namespace holdfast
