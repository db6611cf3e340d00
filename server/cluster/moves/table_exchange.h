// Spreads the placement table and the table of members: fetches them from a peer whose pings name
// later ones, and serves such requests.
//
// Bounds: one request in flight. After a failure or 2 s, it asks the next peer at the next tick.
// Thread-safety: loop-bound. Ownership: Parts outlive it, and it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_EXCHANGE_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/ping_codec.h"
#include "server/cluster/moves/pinger.h"
#include "server/cluster/moves/table_holder.h"
#include "server/engine/routing/forward/forwarder.h"

namespace holdfast {

// Whether the peer may have another table with the version of `own`: it leads shard 0 after a
// forced recovery that `own` does not know of.
bool MayHaveOtherTable(const Pinger::Said& peer, const PlacementTable& own);

class TableExchange {
 public:
  struct Parts {
    Executor* loop = nullptr;
    Forwarder* forwarder = nullptr;
    Membership* membership = nullptr;
    const Pinger* pinger = nullptr;
    TableHolder* holder = nullptr;
    std::function<void()> on_fetched = nullptr;
    std::function<void(const absl::Status&)> on_problem = nullptr;
  };

  explicit TableExchange(Parts parts) : parts_(std::move(parts)) {}

  // Fetches from the node if it has a later table.
  void Consider(NodeId node);
  void Tick();
  void Stop() { stopped_ = true; }

  std::string Serve(const TablesRequest& request) const;
  // Whether a peer that is up has a later table.
  bool IsBehind() const;

 private:
  TablesRequest Versions() const;
  bool IsAhead(NodeId node, const TablesRequest& own) const;
  void ConsiderAll();
  absl::Status Take(std::string_view bytes);

  const Parts parts_;
  uint64_t requests_ = 0;
  bool is_fetching_ = false;
  bool is_paused_ = false;
  bool stopped_ = false;
  NodeId asked_;
  int64_t asked_at_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_TABLE_EXCHANGE_H_
