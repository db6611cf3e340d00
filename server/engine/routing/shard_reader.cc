#include "server/engine/routing/shard_reader.h"

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/shard/job_waits.h"

namespace holdfast {
namespace {

using RemoteReadReply = absl::StatusOr<std::shared_ptr<const std::string>>;

}  // namespace

ShardReader::ShardReader(const Options& options, const Parts& parts)
    : shard_(parts.shard),
      route_{.shard = options.shard, .self = options.self},
      reads_(parts.executor, parts.forwarder, &route_),
      waits_(parts.executor, parts.forwarder, &route_) {}

void ShardReader::Ask(Query query, QueryDone done) {
  ShardQueries* const local = shard_->queries();
  const QueryTraits traits = TraitsOfQuery(query);
  const bool needs_leader = traits.replica == QueryReplica::kLeader;
  if (!route_.role.is_placed && !needs_leader) return local->Ask(std::move(query), std::move(done));
  if (traits.replica == QueryReplica::kOwn) return AskOwnReplica(std::move(query), std::move(done));
  Freshness freshness = traits.stale ? Freshness::kStale : Freshness::kLinearizable;
  if (needs_leader) freshness = Freshness::kAtLeader;
  if (route_.IsLocal(freshness)) return local->AskUnlessVacant(std::move(query), std::move(done));
  std::string request = EncodeReadRequest(query);
  reads_.Ask(std::move(request), freshness,
             [local, query = std::move(query),
              done = std::move(done)](const RemoteReadReply& reply) mutable {
               if (!reply.ok()) return std::move(done)(FailedQuery(reply.status()));
               if (*reply != nullptr) return std::move(done)(DecodeQueryReply(query, *reply));
               local->AskUnlessVacant(std::move(query), std::move(done));
             });
}

// A replica that is filled or dropped must not fail the list of the others.
void ShardReader::AskOwnReplica(Query query, QueryDone done) {
  shard_->queries()->AskUnlessVacant(
      std::move(query), [done = std::move(done)](QueryResult result) mutable {
        std::move(done)(result.status.ok() ? std::move(result) : QueryResult());
      });
}

void ShardReader::AskProspect(ProspectQuery query, ProspectDone done) {
  if (route_.IsLocal(Freshness::kLinearizable)) {
    return shard_->queries()->AskProspect(std::move(query), std::move(done));
  }
  std::string request = EncodeReadRequest(query);
  reads_.Ask(std::move(request), Freshness::kLinearizable,
             [this, query = std::move(query),
              done = std::move(done)](const RemoteReadReply& reply) mutable {
               if (!reply.ok()) return std::move(done)(reply.status());
               if (*reply != nullptr) return std::move(done)(DecodeProspectReply(**reply));
               shard_->queries()->AskProspect(std::move(query), std::move(done));
             });
}

void ShardReader::AddWait(WaitId id, JobWait wait, size_t queue_share, QueryDone done) {
  if (are_waits_local_) {
    return shard_->job_waits()->Add(id, std::move(wait), queue_share, std::move(done));
  }
  waits_.Add(
      {.id = id, .request = std::move(wait), .queue_share = queue_share, .done = std::move(done)});
}

void ShardReader::CancelWait(WaitId id) {
  if (!waits_.Cancel(id)) shard_->job_waits()->Cancel(id);
}

void ShardReader::OnLeader(ReplicaId leader) {
  shard_->job_waits()->OnLeader(leader);
  if (std::exchange(route_.leader, leader) == leader) return;
  FollowRoute();
  if (!are_waits_local_) waits_.OnLeaderChanged();
}

void ShardReader::SetRole(const ShardRole& role) {
  route_.role = role;
  FollowRoute();
}

void ShardReader::SetObstacle(const std::string& why) {
  route_.obstacle = why;
  if (route_.is_blocked()) reads_.OnRouteChanged();
}

void ShardReader::Stop() {
  reads_.Stop();
  waits_.Stop();
}

void ShardReader::FollowRoute() {
  const bool is_local = route_.IsLocal(Freshness::kLinearizable);
  if (std::exchange(are_waits_local_, is_local) != is_local) {
    if (is_local) {
      for (MovingWait& wait : waits_.TakeAll()) shard_->job_waits()->Resume(std::move(wait));
    } else {
      for (MovingWait& wait : shard_->job_waits()->TakeOwn()) waits_.Add(std::move(wait));
    }
  }
  reads_.OnRouteChanged();
}

}  // namespace holdfast
