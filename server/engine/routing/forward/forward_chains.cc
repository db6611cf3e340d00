#include "server/engine/routing/forward/forward_chains.h"

#include <algorithm>

namespace holdfast {

ForwardChains::Turn ForwardChains::Arrive(const ChainLink& link) {
  if (chains_.size() >= kSendersMax && !chains_.contains(link.sender)) chains_.clear();
  Chain& chain = chains_[link.sender];
  if (link.chain > chain.number) chain = {.number = link.chain};
  if (link.chain != chain.number || link.position != chain.next || link.position >= chain.end) {
    return Turn::kOutOfTurn;
  }
  ++chain.next;
  return chain.has_refusal ? Turn::kInTurnUnlessEnqueue : Turn::kInTurn;
}

void ForwardChains::Failed(const ChainLink& link, const absl::Status& why) {
  const auto it = chains_.find(link.sender);
  if (it == chains_.end() || it->second.number != link.chain) return;
  Chain& chain = it->second;
  if (absl::IsUnavailable(why) || absl::IsUnknown(why)) {
    chain.end = std::min(chain.end, link.position);
  } else {
    chain.has_refusal = true;
  }
}

}  // namespace holdfast
