#include "server/cluster/data_dir/security_record.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"

namespace holdfast {
namespace {

// By bit. Unlike a number, a damaged name cannot pass for a smaller set.
constexpr std::array kSafeguardNames = {
    "tokens", "client-certificates", "grpc-tls", "beanstalk-tls", "http-tls", "peer-tls",
    "sqs-tls"};
static_assert(kAllGuards + 1 == 1u << kSafeguardNames.size());

nlohmann::json SafeguardsToJson(Safeguards guards) {
  nlohmann::json names = nlohmann::json::array();
  for (size_t bit = 0; bit < kSafeguardNames.size(); ++bit) {
    if ((guards & (1u << bit)) != 0) names.push_back(kSafeguardNames[bit]);
  }
  return names;
}

std::optional<Safeguards> SafeguardsField(const nlohmann::json& fields, const char* key) {
  const auto names = fields.find(key);
  if (names == fields.end() || !names->is_array()) return std::nullopt;
  Safeguards guards = 0;
  for (const nlohmann::json& name : *names) {
    if (!name.is_string()) return std::nullopt;
    const auto* const found =
        std::find(kSafeguardNames.begin(), kSafeguardNames.end(), name.get<std::string>());
    if (found == kSafeguardNames.end()) return std::nullopt;
    guards |= 1u << (found - kSafeguardNames.begin());
  }
  return guards;
}

absl::Status UpdateSecurityFile(const std::filesystem::path& path, const std::string& text) {
  if (ReadIfThere(path.string()).value_or("") == text) return absl::OkStatus();
  return ReplaceFile(path.parent_path().string(), path.filename().string(), text,
                     Durability::kSynced);
}

}  // namespace

std::string EncodeSecurityRecord(const SecurityRecord& record) {
  const nlohmann::json fields = {{"cluster_id", record.cluster_id},
                                 {"required", SafeguardsToJson(record.required)},
                                 {"presumed", SafeguardsToJson(record.presumed)}};
  return fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

std::optional<SecurityRecord> DecodeSecurityRecord(std::string_view text) {
  const nlohmann::json fields = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object()) return std::nullopt;
  const auto id = fields.find("cluster_id");
  const std::optional<Safeguards> required = SafeguardsField(fields, "required");
  const std::optional<Safeguards> presumed = SafeguardsField(fields, "presumed");
  if (id == fields.end() || !id->is_string() || !required || !presumed) return std::nullopt;
  return SecurityRecord{
      .cluster_id = id->get<std::string>(), .required = *required, .presumed = *presumed};
}

absl::StatusOr<SecurityRecord> ReadSecurityRecord(const std::string& data_dir) {
  for (const char* const name : {kSecurityFile, kSecurityCopy}) {
    const std::string path = absl::StrCat(data_dir, "/", name);
    ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
    if (text.empty() && access(path.c_str(), F_OK) != 0) continue;
    std::optional<SecurityRecord> record = DecodeSecurityRecord(text);
    if (record.has_value()) return *std::move(record);
    return absl::FailedPreconditionError(
        absl::StrCat(path,
                     " is damaged, so the node cannot tell whether it must require tokens and TLS. "
                     "Check its settings for both, and delete the file"));
  }
  return SecurityRecord();
}

absl::Status WriteSecurityRecord(const std::string& data_dir, const SecurityRecord& record) {
  const std::string text = EncodeSecurityRecord(record);
  RETURN_IF_ERROR(ReplaceFile(data_dir, kSecurityFile, text, Durability::kSynced));
  const std::filesystem::path copy = std::filesystem::path(data_dir) / kSecurityCopy;
  if (access(copy.parent_path().c_str(), F_OK) != 0) return absl::OkStatus();
  return UpdateSecurityFile(copy, text);
}

absl::Status MirrorSecurityRecord(const std::string& data_dir) {
  ASSIGN_OR_RETURN(const SecurityRecord record, ReadSecurityRecord(data_dir));
  if (record == SecurityRecord()) return absl::OkStatus();
  const std::string text = EncodeSecurityRecord(record);
  const std::filesystem::path folder(data_dir);
  RETURN_IF_ERROR(UpdateSecurityFile(folder / kSecurityFile, text));
  return UpdateSecurityFile(folder / kSecurityCopy, text);
}

}  // namespace holdfast
