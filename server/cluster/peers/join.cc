#include "server/cluster/peers/join.h"

#include <grpcpp/client_context.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "base/status_macros.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/node_channel.h"
#include "server/cluster/peers/wait_notice.h"

namespace holdfast {
namespace {

constexpr absl::Duration kJoinEvery = absl::Milliseconds(500);
constexpr absl::Duration kJoinAnswerWithin = absl::Seconds(5);

bool IsWorthAnotherTry(grpc::StatusCode code) {
  return code == grpc::StatusCode::UNAVAILABLE || code == grpc::StatusCode::ABORTED ||
         code == grpc::StatusCode::UNKNOWN || code == grpc::StatusCode::DEADLINE_EXCEEDED ||
         code == grpc::StatusCode::RESOURCE_EXHAUSTED;
}

absl::Status Cancelled() {
  return absl::CancelledError("asked to stop before it joined the cluster");
}

absl::Status TakeOver(const peer::v1::JoinResponse& response, const std::string& member,
                      const JoinOptions& options, DataDir* data) {
  ASSIGN_OR_RETURN(const MembersView members, DecodeMembers(response.members()));
  if (response.cluster_id().empty() || response.shards() == 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(member, " does not say which cluster it belongs to"));
  }
  // A member of an older version does not check this.
  if (options.shards != 0 && options.shards != response.shards()) {
    return absl::FailedPreconditionError(absl::StrCat("the cluster has ", response.shards(),
                                                      " shards, not ", options.shards,
                                                      ": start this node without --shards"));
  }
  if (options.on_replicas != nullptr) options.on_replicas(response.replicas());
  const SecurityRecord security = {.cluster_id = response.cluster_id(),
                                   .required = response.security().required(),
                                   .presumed = response.security().presumed()};
  if (security.needed() != 0) RETURN_IF_ERROR(WriteSecurityRecord(data->path(), security));
  // First: a node that is of a cluster has to know whom to listen to.
  RETURN_IF_ERROR(data->WriteMembers(response.members()));
  return data->SetCluster({.cluster_id = response.cluster_id(),
                           .shards = response.shards(),
                           .members = {},
                           .level = members.level});
}

// Asks one member after the other.
class Joiner {
 public:
  Joiner(const JoinOptions& options, const Identity& self) : options_(options) {
    request_.set_node_id(self.node.value());
    request_.set_disk_id(self.disk.value());
    request_.set_address(options.address);
    request_.set_shards(options.shards);
    request_.set_feature_level_max(kNewestLevel.value());
    for (const std::string& member : options.members) lines_.emplace_back(member, options.names);
  }

  // What the first one that takes this node says, and which one it is; nullopt: none does yet, for
  // the reasons in silent(). Error: refused. A refusal counts once all have been asked: the address
  // of a member that is gone may lead to a node of another cluster.
  struct Answer {
    std::string member;
    peer::v1::JoinResponse response;
  };
  absl::StatusOr<std::optional<Answer>> Ask() {
    absl::Status refusal;
    std::string not_admitted;
    silent_.clear();
    for (NodeLine& line : lines_) {
      Answer answer{.member = line.address(), .response = {}};
      const grpc::Status status = AskOne(&line, &answer.response);
      if (status.ok()) return answer;
      if (IsWorthAnotherTry(status.error_code())) {
        silent_.push_back(
            absl::StrCat(answer.member, " (", status.error_message(), TlsAdvice(status), ")"));
      } else if (options_.waits_if_refused &&
                 status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) {
        not_admitted = absl::StrCat("the cluster at ", answer.member,
                                    " to admit this node: ", status.error_message());
      } else {
        refusal.Update(absl::Status(
            static_cast<absl::StatusCode>(status.error_code()),
            absl::StrCat("the cluster at ", answer.member, " refused: ", status.error_message())));
      }
      if (options_.pause(absl::ZeroDuration())) return Cancelled();
    }
    if (!refusal.ok()) return refusal;
    if (!not_admitted.empty()) silent_ = {not_admitted};
    return std::nullopt;
  }
  // Empty: the disk is replaced. Otherwise each member's reason why not.
  std::vector<std::string> AskForReplacement(const std::string& cluster_id) {
    request_.set_is_damaged(true);
    // An older member takes the request for a join. From level 2 on, this makes it refuse.
    request_.clear_feature_level_max();
    std::vector<std::string> reasons;
    for (NodeLine& line : lines_) {
      peer::v1::JoinResponse response;
      const grpc::Status status = AskOne(&line, &response);
      if (response.is_replaced() && response.cluster_id() == cluster_id) return {};
      reasons.push_back(absl::StrCat(
          line.address(), " (",
          status.ok() ? "it has not confirmed the replacement" : status.error_message(), ")"));
      if (options_.pause(absl::ZeroDuration())) break;
    }
    return reasons;
  }
  // The members that did not answer in the last round, each with why.
  const std::vector<std::string>& silent() const { return silent_; }

 private:
  // A port that requires TLS hangs up on plaintext.
  const char* TlsAdvice(const grpc::Status& status) const {
    const bool has_tls = options_.names != nullptr && options_.names->dialer() != nullptr;
    const bool hung_up = absl::StrContains(status.error_message(), "Socket closed") ||
                         absl::StrContains(status.error_message(), "Connection reset");
    return hung_up && !has_tls ? ". If the cluster requires TLS, add --tls-dir" : "";
  }

  grpc::Status AskOne(NodeLine* line, peer::v1::JoinResponse* response) const {
    const auto channel = line->Channel();
    if (!channel.ok()) {
      return {grpc::StatusCode::UNAVAILABLE, std::string(channel.status().message())};
    }
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(kJoinAnswerWithin));
    const grpc::Status status =
        peer::v1::Bootstrap::NewStub(*channel)->Join(&context, request_, response);
    line->Ended(status);
    return status;
  }

  const JoinOptions& options_;
  peer::v1::JoinRequest request_;
  std::vector<NodeLine> lines_;
  std::vector<std::string> silent_;
};

}  // namespace

absl::Status Join(const JoinOptions& options, DataDir* data) {
  CHECK(!data->identity().has_cluster());
  CHECK(!options.members.empty());
  Joiner asker(options, data->identity());
  WaitNotice notice(options.on_waiting);
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<Joiner::Answer> answer, asker.Ask());
    if (answer.has_value()) return TakeOver(answer->response, answer->member, options, data);
    notice.WaitFor(absl::StrCat("waiting for ", absl::StrJoin(asker.silent(), ", ")));
    if (options.pause(kJoinEvery)) return Cancelled();
  }
}

absl::Status AwaitReplacement(const JoinOptions& options, const Identity& self) {
  CHECK(!options.members.empty());
  Joiner asker(options, self);
  WaitNotice notice(options.on_waiting);
  for (;;) {
    const std::vector<std::string> reasons = asker.AskForReplacement(self.cluster.cluster_id);
    if (reasons.empty()) return absl::OkStatus();
    notice.WaitFor(absl::StrCat("waiting for ", absl::StrJoin(reasons, ", ")));
    if (options.pause(kJoinEvery))
      return absl::CancelledError("asked to stop while its data is damaged");
  }
}

}  // namespace holdfast
