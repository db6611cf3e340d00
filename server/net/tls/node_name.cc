#include "server/net/tls/node_name.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace holdfast {

std::string NodeName::Uri() const {
  return absl::StrCat("holdfast://", cluster, "/node/", node_id);
}

std::optional<NodeName> NodeName::Parse(std::string_view uri) {
  constexpr std::string_view kScheme = "holdfast://";
  if (!uri.starts_with(kScheme)) return std::nullopt;
  const std::string rest(uri.substr(kScheme.size()));
  int64_t id = 0;
  if (!absl::SimpleAtoi(rest.substr(rest.rfind('/') + 1), &id) || id < 1) return std::nullopt;
  NodeName name{.cluster = rest.substr(0, rest.find('/')), .node_id = static_cast<uint64_t>(id)};
  if (!IsPlainCertificateName(name.cluster) || name.Uri() != uri) return std::nullopt;
  return name;
}

bool IsPlainCertificateName(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.';
  });
}

}  // namespace holdfast
