// Calls each node that was added or replaced, until it joins. A node that starts there on an empty
// directory thus learns of this cluster, and founds no other one: see bootstrap.h, missing_disk.h.
//
// Bounds: only the five voters with the lowest ids call. Each has one call in flight to a node, and
// begins five a second. While all members have joined, the thread sleeps.
// Thread-safety: thread-safe. Ownership: `names` outlives it.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_INVITER_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_INVITER_H_

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "replication/transport/address_book.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

class Inviter {
 public:
  Inviter(const Identity& self, Membership* membership, AddressBook* names);
  ~Inviter();
  Inviter(const Inviter&) = delete;
  Inviter& operator=(const Inviter&) = delete;

  // A sentence for each invited node whose address serves another cluster.
  std::vector<std::string> Warnings() const;

 private:
  struct Shared;
  void Run(const std::string& cluster_id, AddressBook* names);

  const std::shared_ptr<Shared> shared_;  // with the membership, which may outlive this object
  std::thread thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_INVITER_H_
