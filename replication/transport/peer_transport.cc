#include "replication/transport/peer_transport.h"

#include <utility>

#include "base/check.h"
#include "replication/transport/transport_core.h"
#include "rpc/service.h"

namespace holdfast {
namespace {

class PeerService final : public rpc::Service {
 public:
  explicit PeerService(std::shared_ptr<TransportCore> core)
      : Service("holdfast.peer.v1.Peer", rpc::Audience::kNodes), core_(std::move(core)) {
    ServeStream("Control", [this](rpc::Call* call) { core_->Accept(StreamKind::kControl, call); });
    ServeStream("Append", [this](rpc::Call* call) { core_->Accept(StreamKind::kAppend, call); });
    ServeStream("Forward", [this](rpc::Call* call) { core_->Accept(StreamKind::kForward, call); });
    ServeStream("Snapshot",
                [this](rpc::Call* call) { core_->Accept(StreamKind::kSnapshot, call); });
  }

 private:
  const std::shared_ptr<TransportCore> core_;
};

}  // namespace

PeerTransport::PeerTransport(TransportOptions options)
    : core_(std::make_shared<TransportCore>(std::move(options))),
      service_(std::make_unique<PeerService>(core_)) {}

PeerTransport::~PeerTransport() { Stop(); }

rpc::Service* PeerTransport::service() { return service_.get(); }

void PeerTransport::Start(const std::string& address) { core_->Start(address); }

void PeerTransport::SetPeers(PeerPlaces peers) { core_->SetPeers(std::move(peers)); }

void PeerTransport::Stop() { core_->Stop(); }

void PeerTransport::Send(NodeId to, std::vector<PeerEnvelope> messages) {
  if (const auto peer = core_->Find(to)) peer->Send(messages);
}

void PeerTransport::Forward(NodeId to, ShardId shard, std::shared_ptr<const std::string> request,
                            ForwardDone done) {
  if (const auto peer = core_->Find(to)) {
    return peer->Forward(shard, std::move(request), std::move(done));
  }
  core_->dispatcher()->Run(shard, [done = std::move(done)]() mutable {
    std::move(done)({.outcome = ForwardOutcome::kNotSent, .reply = nullptr});
  });
}

SnapshotSend PeerTransport::SendSnapshot(NodeId to, SnapshotPart part) {
  const auto peer = core_->Find(to);
  return peer == nullptr ? SnapshotSend::kWait : peer->SendSnapshot(std::move(part));
}

void PeerTransport::AnswerSnapshot(NodeId to, ShardId shard, std::string answer) {
  const auto stream = core_->SnapshotStreamOf(to);
  if (stream == nullptr) return;
  Record record;
  record.kind = RecordKind::kSnapshotAnswer;
  record.shard = shard;
  record.header = std::move(answer);
  stream->Send(std::move(record));
}

void PeerTransport::HangUp(NodeId to, const std::string& why) {
  if (const auto peer = core_->Find(to)) peer->HangUp(why);
}

std::vector<PeerStatus> PeerTransport::Status() const { return core_->Status(); }

}  // namespace holdfast
