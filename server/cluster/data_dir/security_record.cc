#include "server/cluster/data_dir/security_record.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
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
  const std::string path = absl::StrCat(data_dir, "/", kSecurityFile);
  ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
  if (text.empty() && access(path.c_str(), F_OK) != 0) return SecurityRecord();
  std::optional<SecurityRecord> record = DecodeSecurityRecord(text);
  if (record.has_value()) return *std::move(record);
  return absl::FailedPreconditionError(
      absl::StrCat(path,
                   " is damaged, so the node cannot tell whether it must require tokens and TLS. "
                   "Check its settings for both, and delete the file"));
}

absl::Status WriteSecurityRecord(const std::string& data_dir, const SecurityRecord& record) {
  return ReplaceFile(data_dir, kSecurityFile, EncodeSecurityRecord(record), Durability::kSynced);
}

}  // namespace holdfast
