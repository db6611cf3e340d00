#include "server/cluster/ailments/ailment_notices.h"

#include <cstdint>
#include <memory>

#include "base/coding.h"
#include "server/cluster/placement/node_list_codec.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr int kNoticeEveryTicks = 4;
constexpr int kNoticeCountsTicks = 12;

}  // namespace

std::string EncodeAilments(const Ailments& ailments) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kAilments));
  PutFixed8(&out, ailments.has_sick_disk ? 1 : 0);
  PutNodeList(&out, ailments.broken_links);
  return out;
}

std::optional<Ailments> DecodeAilments(std::string_view bytes) {
  ByteReader in(bytes);
  Ailments ailments;
  uint8_t kind = 0;
  uint8_t flags = 0;
  if (!in.Fixed8(&kind) || kind != static_cast<uint8_t>(RequestKind::kAilments) ||
      !in.Fixed8(&flags) || flags > 1 || !ReadNodeList(&in, &ailments.broken_links) || !in.Done()) {
    return std::nullopt;
  }
  ailments.has_sick_disk = flags == 1;
  return ailments;
}

void AilmentNotices::SetOwn(Ailments ailments) {
  if (ailments == own_) return;
  own_ = std::move(ailments);
  parts_.on_news(parts_.self, own_);
  Announce();
}

void AilmentNotices::OnNotice(NodeId from, const Ailments& ailments) {
  ages_[from] = 0;
  parts_.on_news(from, ailments);
}

void AilmentNotices::Tick() {
  if (own_ != Ailments() && ++ticks_ >= kNoticeEveryTicks) Announce();
  for (auto it = ages_.begin(); it != ages_.end();) {
    if (++it->second < kNoticeCountsTicks) {
      ++it;
      continue;
    }
    parts_.on_news(it->first, Ailments());
    it = ages_.erase(it);
  }
}

void AilmentNotices::Announce() {
  ticks_ = 0;
  const auto notice = std::make_shared<const std::string>(EncodeAilments(own_));
  for (const NodeId node : parts_.peers_up()) {
    parts_.forwarder->Forward(parts_.forwarder->ReplicaOfNode(node), ShardId(0), notice,
                              [](Forwarder::Result, const std::shared_ptr<const std::string>&) {});
  }
}

}  // namespace holdfast
