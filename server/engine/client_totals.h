// What the clients of beanstalkd ports do, summed up, and how a node learns it of the other nodes.
//
// Thread-safety: ClientTotals is a value; OtherNodes is thread-safe.

#ifndef HOLDFAST_SERVER_ENGINE_CLIENT_TOTALS_H_
#define HOLDFAST_SERVER_ENGINE_CLIENT_TOTALS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/functional/any_invocable.h"

namespace holdfast::beanstalk {

// Connections that refer to a tube.
struct TubeCounts {
  uint32_t users = 0;
  uint32_t watchers = 0;
  uint32_t waiters = 0;

  TubeCounts& operator+=(const TubeCounts& other) {
    users += other.users;
    watchers += other.watchers;
    waiters += other.waiters;
    return *this;
  }
};

struct ClientTotals {
  // Connections now: all; those that began a put; those that reserved; those that wait.
  uint32_t connections = 0;
  uint32_t producers = 0;
  uint32_t workers = 0;
  uint32_t waiting = 0;
  // The tubes that connections use or watch, by name.
  absl::btree_map<std::string, TubeCounts> tubes;
};

// The other nodes of the cluster.
class OtherNodes {
 public:
  virtual ~OtherNodes() = default;
  // What their clients do, summed up; never nullptr, and at most some seconds old. `done` is called
  // once, from any thread or within the call, and soon, whether the nodes answer or not.
  using Done = absl::AnyInvocable<void(std::shared_ptr<const ClientTotals>) &&>;
  virtual void AskClients(Done done) = 0;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_ENGINE_CLIENT_TOTALS_H_
