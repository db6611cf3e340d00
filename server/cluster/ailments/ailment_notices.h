// Tells the other nodes what is wrong with this one, and keeps what they say of themselves.
//
// A node with an ailment sends a notice every second, and one more when it is well again. A notice
// counts for 3 s. A healthy cluster sends nothing. server/cluster/FORMAT.md has the bytes.
//
// Thread-safety: loop-bound with shard 0. Ownership: Parts outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_AILMENTS_AILMENT_NOTICES_H_
#define HOLDFAST_SERVER_CLUSTER_AILMENTS_AILMENT_NOTICES_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/engine/routing/forward/forwarder.h"

namespace holdfast {

std::string EncodeAilments(const Ailments& ailments);
// nullopt for anything that the encoder does not write.
std::optional<Ailments> DecodeAilments(std::string_view bytes);

class AilmentNotices {
 public:
  struct Parts {
    NodeId self = {};
    Forwarder* forwarder = nullptr;
    std::function<std::vector<NodeId>()> peers_up = nullptr;
    // Of any node, this one included. It may repeat what was known.
    std::function<void(NodeId, const Ailments&)> on_news = nullptr;
  };

  explicit AilmentNotices(Parts parts) : parts_(std::move(parts)) {}

  const Ailments& own() const { return own_; }
  void SetOwn(Ailments ailments);
  void OnNotice(NodeId from, const Ailments& ailments);
  // To be called four times a second.
  void Tick();

 private:
  void Announce();

  const Parts parts_;
  Ailments own_;
  int ticks_ = 0;               // since the last own notice
  std::map<NodeId, int> ages_;  // in ticks, of the notices that count
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_AILMENTS_AILMENT_NOTICES_H_
