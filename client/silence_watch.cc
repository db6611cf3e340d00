#include "client/silence_watch.h"

#include <algorithm>
#include <vector>

namespace holdfast {
namespace {

constexpr absl::Duration kProbeAfterSilence = absl::Seconds(1);
constexpr absl::Duration kOwnProbeWithin = absl::Seconds(5);
constexpr absl::Duration kProbeOtherAfter = absl::Milliseconds(250);
constexpr absl::Duration kOtherProbeWithin = absl::Milliseconds(400);
constexpr absl::Duration kJudgeOtherProbeAfter = absl::Milliseconds(500);

}  // namespace

bool SilenceWatch::is_idle() const {
  return (own_ == nullptr || own_->is_done()) && (other_ == nullptr || other_->is_done());
}

std::unique_ptr<SilenceWatch::Probe> SilenceWatch::StartProbe(const Node& node,
                                                              absl::Duration timeout) {
  return std::make_unique<Probe>(timeout, [&](auto* context, auto* response, const auto& on_done) {
    node.admin()->async()->GetNodeInfo(context, &v1::GetNodeInfoRequest::default_instance(),
                                       response, on_done);
  });
}

bool SilenceWatch::IsFrozen(const Node& node, MonotonicTime heard, Nodes* nodes) {
  if (!nodes->HasOtherThan(node)) return false;
  const MonotonicTime now = MonotonicTime::Now();
  if (own_ != nullptr && own_->is_done()) {
    // Any other error is a response too. If the connection has broken, the stream ends by itself.
    if (!absl::IsDeadlineExceeded(own_->status())) responded_ = now;
    own_.reset();
  }
  if (now - std::max(heard, responded_) < kProbeAfterSilence) {
    others_probed_ = 0;
    return false;
  }
  if (own_ == nullptr) {
    own_ = StartProbe(node, kOwnProbeWithin);
    own_sent_ = now;
  }
  return now - own_sent_ >= kProbeOtherAfter && HasWitness(node, now, nodes);
}

bool SilenceWatch::HasWitness(const Node& node, MonotonicTime now, Nodes* nodes) {
  if (other_ != nullptr && (!other_->is_done() || now - other_sent_ < kJudgeOtherProbeAfter)) {
    return false;
  }
  if (others_probed_ > 0 && other_->status().ok() && !other_->response().draining()) {
    nodes->Use(*other_node_);
    return true;
  }
  std::vector<Node*> others = nodes->InOrder();
  std::erase_if(others, [&](const Node* each) { return each->endpoint() == node.endpoint(); });
  if (others.empty()) return false;
  other_node_ = others[others_probed_++ % others.size()];
  other_ = StartProbe(*other_node_->Connection(), kOtherProbeWithin);
  other_sent_ = now;
  return false;
}

}  // namespace holdfast
