// Reports where --initial-cluster differs from the members' stored addresses. The list never
// overrides them, because it is out of date after each `holdfast cluster move`.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_DAEMON_LISTED_ADDRESSES_H_
#define HOLDFAST_SERVER_DAEMON_LISTED_ADDRESSES_H_

#include <string>
#include <vector>

#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"
#include "server/config/serve_config.h"

namespace holdfast {

// Names the differences, and says what to do. Empty: there are none.
std::string ListedAddressesText(const std::vector<InitialNode>& listed, const MembersView& members);

// The entries that someone has changed since the cluster was founded. The others need no warning
// in the status, since nodes may keep their first list permanently.
std::vector<InitialNode> EditedEntries(std::vector<InitialNode> listed, const Identity& identity);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_LISTED_ADDRESSES_H_
