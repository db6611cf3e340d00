#include "server/cluster/members/members_codec.h"

#include <charconv>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {
namespace {

using nlohmann::json;

constexpr uint64_t kFormat = 1;
constexpr uint64_t kFormatLevel = 2;  // with a feature level above the first
constexpr const char* kStates[] = {"voter", "learner", "leaving"};
constexpr char kStandbyState[] = "standby";  // from kLevelOfStandbys on

std::optional<uint64_t> Number(const json& object, const char* name) {
  const auto it = object.find(name);
  if (it == object.end() || !it->is_number_unsigned()) return std::nullopt;
  return it->get<uint64_t>();
}

std::optional<std::string> TextField(const json& object, const char* name) {
  const auto it = object.find(name);
  if (it == object.end() || !it->is_string()) return std::nullopt;
  return it->get<std::string>();
}

std::optional<DiskId> DiskFromText(const std::string& text) {
  uint64_t disk = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), disk, 16);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return DiskId(disk);
}

std::optional<ClusterMember> ReadMember(const json& object) {
  if (!object.is_object() || object.size() != 4) return std::nullopt;
  const std::optional<uint64_t> node = Number(object, "node_id");
  const std::optional<std::string> disk = TextField(object, "disk_id");
  const std::optional<std::string> address = TextField(object, "address");
  const std::optional<std::string> state = TextField(object, "state");
  if (!node || !disk || !address || !state) return std::nullopt;
  const std::optional<DiskId> disk_id = DiskFromText(*disk);
  if (*node == 0 || !disk_id) return std::nullopt;
  const bool is_standby = *state == kStandbyState;
  for (size_t i = 0; i < std::size(kStates); ++i) {
    if ((is_standby ? "learner" : *state) != kStates[i]) continue;
    return ClusterMember{.node = NodeId(*node),
                         .disk = *disk_id,
                         .address = *address,
                         .state = static_cast<MemberState>(i),
                         .is_standby = is_standby};
  }
  return std::nullopt;
}

}  // namespace

std::string EncodeMembers(const MembersView& view) {
  CHECK_LE(view.members.size(), kMembersMax);
  json members = json::array();
  for (const auto& [node, member] : view.members) {
    members.push_back({{"node_id", node.value()},
                       {"disk_id", absl::StrCat(absl::Hex(member.disk.value(), absl::kZeroPad16))},
                       {"address", member.address},
                       {"state", member.is_standby ? kStandbyState
                                                   : kStates[static_cast<size_t>(member.state)]}});
  }
  json fields = {{"format", kFormat}, {"version", view.version}, {"members", std::move(members)}};
  if (view.level > kFirstLevel) {
    fields["format"] = kFormatLevel;
    fields["feature_level"] = view.level.value();
  }
  // What is not UTF-8 in an address is replaced: it is no address anyway.
  return fields.dump(-1, ' ', false, json::error_handler_t::replace);
}

absl::StatusOr<MembersView> DecodeMembers(std::string_view text) {
  const auto damaged = [](const char* why) {
    return absl::DataLossError(absl::StrCat("the members of the cluster cannot be read: ", why));
  };
  const json fields = json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object()) return damaged("not a JSON object");
  const std::optional<uint64_t> format = Number(fields, "format");
  if (!format || *format == 0) return damaged("no format");
  if (*format > kFormatLevel) {
    return absl::UnimplementedError(absl::StrCat("the members of the cluster have format ", *format,
                                                 "; this version knows formats ", kFormat, " and ",
                                                 kFormatLevel));
  }
  MembersView view;
  const std::optional<uint64_t> version = Number(fields, "version");
  const auto members = fields.find("members");
  const bool has_level = *format == kFormatLevel;
  if (!version || members == fields.end() || !members->is_array() ||
      fields.size() != (has_level ? 4 : 3)) {
    return damaged("unknown or missing fields");
  }
  view.version = *version;
  if (has_level) {
    const std::optional<uint64_t> level = Number(fields, "feature_level");
    if (!level || *level <= kFirstLevel.value() || *level > uint64_t{UINT8_MAX}) {
      return damaged("no feature level");
    }
    view.level = FeatureLevel(static_cast<uint32_t>(*level));
  }
  if (members->size() > kMembersMax) return damaged("more than 256 members");
  for (const json& object : *members) {
    std::optional<ClusterMember> member = ReadMember(object);
    if (!member.has_value()) return damaged("a member has unknown or missing fields");
    if (member->is_standby && view.level < kLevelOfStandbys) {
      return damaged("a standby at a feature level without them");
    }
    const NodeId node = member->node;
    if (!view.members.emplace(node, *std::move(member)).second) return damaged("a repeated node");
  }
  return view;
}

}  // namespace holdfast
