#include "server/services/backup/backup_dialer.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "base/status_macros.h"
#include "proto/holdfast/backup/v1/backup.grpc.pb.h"

namespace holdfast {
namespace {

// The client repeats a read that has failed, and a pin goes to another source.
constexpr absl::Duration kShareCallTimeout = absl::Seconds(4);

absl::Status StatusOfShareCall(const grpc::Status& status) {
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  const bool is_unanswered =
      code == absl::StatusCode::kDeadlineExceeded || code == absl::StatusCode::kCancelled;
  return absl::Status(is_unanswered ? absl::StatusCode::kUnavailable : code,
                      status.error_message());
}

absl::Status StatusOfRelayedBackup(NodeId node, const absl::Status& status) {
  if (!absl::IsUnavailable(status)) return status;
  return absl::UnavailableError(absl::StrCat(
      "node ", node.value(), ", which serves this backup, is unavailable: ", status.message()));
}

}  // namespace

BackupDialer::~BackupDialer() {
  std::set<Context> calls;
  {
    absl::MutexLock lock(&mutex_);
    calls = calls_;
  }
  // Without the lock, because a cancelled call may end on this thread.
  for (const Context& context : calls) context->TryCancel();
  calls.clear();
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](std::set<Context>* left) { return left->empty(); }, &calls_));
}

absl::StatusOr<std::shared_ptr<grpc::Channel>> BackupDialer::Admit(NodeId node,
                                                                   const Context& context) {
  const Membership::View members = membership_->Get();
  const ClusterMember* const member = members->Find(node);
  if (member == nullptr || member->address.empty()) {
    return absl::UnavailableError("it is not a member of the cluster");
  }
  absl::MutexLock lock(&mutex_);
  if (calls_.size() >= kCallsMax) {
    return absl::ResourceExhaustedError("too many backup calls to other nodes are in flight");
  }
  std::erase_if(lines_, [&](const auto& line) {
    const ClusterMember* const known = members->Find(line.first);
    return known == nullptr || known->address != line.second.address();
  });
  ASSIGN_OR_RETURN(std::shared_ptr<grpc::Channel> channel,
                   lines_.try_emplace(node, member->address, names_).first->second.Channel());
  calls_.insert(context);
  return channel;
}

void BackupDialer::Ended(NodeId node, const Context& context, const grpc::Status& status) {
  absl::MutexLock lock(&mutex_);
  if (const auto line = lines_.find(node); line != lines_.end()) line->second.Ended(status);
  calls_.erase(context);
}

template <class Request, class Response, class Start>
void BackupDialer::Call(NodeId node, Request request, Done<Response> done, Start start) {
  const Context context = std::make_shared<grpc::ClientContext>();
  context->set_deadline(GrpcDeadline(kShareCallTimeout));
  const absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = Admit(node, context);
  if (!channel.ok()) return done(channel.status());
  request.set_cluster_id(cluster_id_);
  const auto messages =
      std::make_shared<std::pair<Request, Response>>(std::move(request), Response());
  const auto stub = backup::v1::NodeBackup::NewStub(*channel);
  start(stub->async(), context.get(), &messages->first, &messages->second,
        [this, node, context, messages, done = std::move(done)](const grpc::Status& status) {
          status.ok() ? done(std::move(messages->second)) : done(StatusOfShareCall(status));
          Ended(node, context, status);
        });
}

void BackupDialer::Pin(NodeId node, backup::v1::PinShareRequest request,
                       Done<backup::v1::PinShareResponse> done) {
  Call(node, std::move(request), std::move(done),
       [](auto* stub, const auto&... arguments) { stub->PinShare(arguments...); });
}

void BackupDialer::Read(NodeId node, backup::v1::ReadShareRequest request,
                        Done<backup::v1::ReadBackupResponse> done) {
  Call(node, std::move(request), std::move(done),
       [](auto* stub, const auto&... arguments) { stub->ReadShare(arguments...); });
}

void BackupDialer::Hold(NodeId node, backup::v1::HoldShareRequest request) {
  Call(node, std::move(request), Done<backup::v1::HoldShareResponse>([](const auto&) {}),
       [](auto* stub, const auto&... arguments) { stub->HoldShare(arguments...); });
}

void BackupDialer::Relay(NodeId node, backup::v1::RelayBackupRequest request,
                         Done<backup::v1::RelayBackupResponse> done) {
  Done<backup::v1::RelayBackupResponse> explain =
      [node, done = std::move(done)](absl::StatusOr<backup::v1::RelayBackupResponse> answer) {
        if (!answer.ok()) return done(StatusOfRelayedBackup(node, answer.status()));
        done(std::move(answer));
      };
  Call(node, std::move(request), std::move(explain),
       [](auto* stub, const auto&... arguments) { stub->RelayBackup(arguments...); });
}

void BackupDialer::Note(NodeId node, int64_t start_time_micros) {
  backup::v1::NoteBackupRequest request;
  request.set_start_time_micros(start_time_micros);
  Call(node, std::move(request), Done<backup::v1::NoteBackupResponse>([](const auto&) {}),
       [](auto* stub, const auto&... arguments) { stub->NoteBackup(arguments...); });
}

}  // namespace holdfast
