#include "server/engine/routing/forward/read_server.h"

#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/engine/routing/forward/read_codec.h"

namespace holdfast {
namespace {

void SendReadReply(std::string bytes, ReadServer::Reply reply) {
  if (bytes.size() > ReadServer::kReplyBytesMax) {
    bytes = EncodeReadFailure(absl::ResourceExhaustedError(absl::StrCat(
        "an answer of ", bytes.size(), " bytes is too large to forward; ask for a smaller page")));
  }
  std::move(reply)(std::make_shared<const std::string>(std::move(bytes)));
}

void RefuseRead(const char* why, ReadServer::Reply reply) {
  SendReadReply(EncodeReadFailure(absl::UnavailableError(why)), std::move(reply));
}

constexpr char kReadNeedsLeader[] = "the node that was asked does not lead the shard";
constexpr char kReadNeedsCopy[] = "the node that was asked has no complete replica of the shard";

}  // namespace

void ReadServer::Handle(const std::shared_ptr<const std::string>& request, Reply reply) {
  CHECK(loop_->IsCurrent());
  absl::StatusOr<ReadRequest> decoded = DecodeReadRequest(*request);
  if (!decoded.ok()) return SendReadReply(EncodeReadFailure(decoded.status()), std::move(reply));
  if (auto* query = std::get_if<Query>(&*decoded)) {
    Answer(std::move(*query), std::move(reply));
  } else if (auto* prospect = std::get_if<ProspectQuery>(&*decoded)) {
    Answer(std::move(*prospect), std::move(reply));
  } else if (auto* added = std::get_if<AddWaits>(&*decoded)) {
    waits_.Handle(std::move(*added), std::move(reply));
  } else {
    waits_.Handle(std::get<CancelWaits>(*decoded), std::move(reply));
  }
}

// A leader is complete, even if this node's table does not say so yet.
bool ReadServer::IsComplete() const {
  return shard_->leading() || has_copy_ == nullptr || has_copy_();
}

void ReadServer::Answer(Query query, Reply reply) {
  const bool stale = TraitsOfQuery(query).stale;
  if (!stale && !shard_->leading()) return RefuseRead(kReadNeedsLeader, std::move(reply));
  if (!IsComplete()) return RefuseRead(kReadNeedsCopy, std::move(reply));
  const auto limit = [](auto& asked) {
    if constexpr (requires { asked.LimitForPeer(); }) asked.LimitForPeer();
  };
  std::visit(limit, query);
  QueryDone done = [query, reply = std::move(reply)](const QueryResult& result) mutable {
    SendReadReply(EncodeQueryReply(query, result), std::move(reply));
  };
  shard_->queries()->AskUnlessVacant(std::move(query), std::move(done));
}

// Without the barrier, a deposed leader could deny a job or a request id that the asker knows of.
void ReadServer::Answer(ProspectQuery query, Reply reply) {
  if (!shard_->leading()) return RefuseRead(kReadNeedsLeader, std::move(reply));
  ProspectDone done = [this,
                       reply = std::move(reply)](const absl::StatusOr<Prospect>& prospect) mutable {
    if (!shard_->leading()) return RefuseRead(kReadNeedsLeader, std::move(reply));
    SendReadReply(
        prospect.ok() ? EncodeProspectReply(*prospect) : EncodeReadFailure(prospect.status()),
        std::move(reply));
  };
  shard_->barriers()->AfterBarrier(
      [this, query = std::move(query), done = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) return std::move(done)(status);
        shard_->queries()->AskProspect(std::move(query), std::move(done));
      });
}

}  // namespace holdfast
