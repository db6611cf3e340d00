#include "server/daemon/listed_addresses.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast {

std::string ListedAddressesText(const std::vector<InitialNode>& listed,
                                const MembersView& members) {
  constexpr size_t kDifferencesNamedMax = 5;
  std::vector<std::string> differences;
  for (const InitialNode& entry : listed) {
    const ClusterMember* const member = members.Find(NodeId(entry.node));
    if (member == nullptr || member->address.empty() || member->address == entry.address) continue;
    differences.push_back(
        absl::StrCat("node ", entry.node, " at ", member->address, " instead of ", entry.address));
  }
  if (differences.empty()) return "";
  if (differences.size() > kDifferencesNamedMax) {
    differences[kDifferencesNamedMax] =
        absl::StrCat("and ", differences.size() - kDifferencesNamedMax, " more");
    differences.resize(kDifferencesNamedMax + 1);
  }
  return absl::StrCat(
      "initial-cluster differs from the stored addresses, and does not change them. The cluster "
      "dials ",
      absl::StrJoin(differences, ", "),
      ". If the stored addresses are right, correct the list. Otherwise, follow \"Change a node's "
      "address\" or \"Change all addresses at once\" in docs/operations.md, which lose nothing");
}

std::vector<InitialNode> EditedEntries(std::vector<InitialNode> listed, const Identity& identity) {
  std::erase_if(listed, [&identity](const InitialNode& entry) {
    const InitialMember* const founder = identity.cluster.Find(NodeId(entry.node));
    return founder != nullptr && founder->address == entry.address;
  });
  return listed;
}

}  // namespace holdfast
