#include "cli/backup/backup_download.h"

#include <functional>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/grpc_deadline.h"
#include "base/status_macros.h"
#include "client/channel.h"
#include "client/nodes.h"
#include "client/status.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/shard_decoder.h"

namespace holdfast {
namespace {

constexpr absl::Duration kAskIfPinnedEvery = absl::Milliseconds(10);
constexpr absl::Duration kDownloadRetryPause = absl::Milliseconds(200);
constexpr absl::Duration kReleaseWithin = absl::Seconds(2);

void PauseDownload(absl::Duration pause) {
  if (pause > absl::ZeroDuration()) absl::Notification().WaitForNotificationWithTimeout(pause);
}

ChannelOptions BackupChannelOptions(const BackupDownload::Options& options) {
  return {.message_bytes_max = static_cast<int>(kBackupFrameBytesMax),
          .connection = ChannelOptions::Connection::kOwn,
          .credentials = options.credentials};
}

absl::Status CallBackupNode(const Node& node, absl::Duration timeout,
                            const std::function<grpc::Status(grpc::ClientContext*)>& call) {
  const MonotonicTime deadline = MonotonicTime::Now() + timeout;
  RETURN_IF_ERROR(node.CheckVersion(deadline));
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(deadline));
  return FromGrpcAt(node.endpoint(), call(&context));
}

// A node with a damaged disk stops, and another try would only hide the cause.
bool IsWorthAnotherTry(const absl::Status& status) {
  return IsPassing(status) && !absl::IsDataLoss(status);
}

absl::Status AtAnyBackupEndpoint(const BackupDownload::Options& options,
                                 const std::function<absl::Status(const std::string&)>& attempt) {
  const MonotonicTime deadline = MonotonicTime::Now() + options.timeout;
  for (;;) {
    absl::Status failure;
    bool may_pass = false;
    for (const std::string& endpoint : options.endpoints) {
      const absl::Status status = attempt(endpoint);
      if (status.ok()) return status;
      may_pass = may_pass || IsWorthAnotherTry(status);
      // A node's answer says more than a failed connection to another node.
      if (failure.ok() || !IsWorthAnotherTry(status) || NothingWasDone(status)) failure = status;
    }
    if (!may_pass || MonotonicTime::Now() >= deadline) return failure;
    PauseDownload(kDownloadRetryPause);
  }
}

}  // namespace

absl::Status BackupDownload::BeginAt(const std::string& endpoint) {
  Release();
  const Node node(endpoint, BackupChannelOptions(options_));
  stub_ = backup::v1::Backup::NewStub(node.shared_channel());
  std::random_device random;
  backup::v1::BeginBackupRequest request;
  request.set_backup_id(std::uniform_int_distribution<uint64_t>(1)(random));
  request.set_stale(options_.stale);
  const MonotonicTime deadline = MonotonicTime::Now() + options_.timeout;
  do {
    backup::v1::BeginBackupResponse response;
    const absl::Status status =
        CallBackupNode(node, options_.timeout, [&](grpc::ClientContext* context) {
          return stub_->BeginBackup(context, request, &response);
        });
    RETURN_IF_ERROR(status);
    backup_id_ = request.backup_id();
    node_id_ = response.node_id();
    request.set_node_id(node_id_);
    if (response.has_header()) {
      header_ = response.header();
      return CheckBackupHeader(header_);
    }
    PauseDownload(kAskIfPinnedEvery);
  } while (MonotonicTime::Now() < deadline);
  return absl::AbortedError(absl::StrCat(
      endpoint, " did not catch up and flush within ", absl::FormatDuration(options_.timeout),
      ". Raise --timeout, or use --stale if the cluster has no quorum"));
}

absl::Status BackupDownload::Begin() {
  return AtAnyBackupEndpoint(options_,
                             [this](const std::string& endpoint) { return BeginAt(endpoint); });
}

absl::StatusOr<std::string> BackupDownload::ReadChunk(ShardId shard, uint64_t number) {
  backup::v1::ReadBackupRequest request;
  request.set_backup_id(backup_id_);
  request.set_node_id(node_id_);
  request.set_shard(shard.value());
  request.set_chunk(number);
  PauseDownload(next_read_ - MonotonicTime::Now());
  const MonotonicTime begin = MonotonicTime::Now();
  const MonotonicTime deadline = begin + options_.timeout;
  backup::v1::ReadBackupResponse response;
  for (;;) {
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(deadline));
    const absl::Status status = FromGrpc(stub_->ReadBackup(&context, request, &response));
    if (status.ok()) break;
    if (!IsWorthAnotherTry(status) || MonotonicTime::Now() + kDownloadRetryPause >= deadline) {
      return status;
    }
    PauseDownload(kDownloadRetryPause);
  }
  // Counted from this read, so that no burst makes up for a stall.
  if (options_.bytes_per_second > 0) {
    next_read_ = begin + absl::Seconds(static_cast<double>(response.chunk().size()) /
                                       static_cast<double>(options_.bytes_per_second));
  }
  return std::move(*response.mutable_chunk());
}

absl::StatusOr<backup::v1::Trailer> BackupDownload::Run(BackupWriter* writer,
                                                        BackupVisitor* visitor,
                                                        const BackupProgress& progress) {
  const MonotonicTime begin = MonotonicTime::Now();
  RETURN_IF_ERROR(Begin());
  RETURN_IF_ERROR(writer->WriteHeader(header_));
  backup::v1::Trailer trailer;
  trailer.set_backup_id(backup_id_);
  uint64_t bytes = 0;
  for (uint32_t i = 0; i < header_.shards(); ++i) {
    const ShardId shard(i);
    RETURN_IF_ERROR(writer->BeginShard(shard));
    ShardDecoder decoder(SnapshotId(backup_id_), shard, visitor);
    for (uint64_t number = 0; !decoder.complete(); ++number) {
      ASSIGN_OR_RETURN(const std::string chunk, ReadChunk(shard, number));
      if (const absl::Status status = decoder.Add(chunk); !status.ok()) {
        return absl::Status(status.code(), absl::StrCat("cannot back up shard ", i, " of node ",
                                                        header_.node_id(), ": ", status.message()));
      }
      RETURN_IF_ERROR(writer->WriteChunk(chunk));
      bytes += chunk.size();
      progress(bytes);
    }
    *trailer.add_shards() = decoder.summary();
  }
  Release();
  trailer.set_duration_micros(absl::ToInt64Microseconds(MonotonicTime::Now() - begin));
  RETURN_IF_ERROR(writer->WriteTrailer(trailer));
  return trailer;
}

void BackupDownload::Release() {
  if (backup_id_ == 0) return;
  backup::v1::EndBackupRequest request;
  request.set_backup_id(std::exchange(backup_id_, 0));
  request.set_node_id(node_id_);
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(kReleaseWithin));
  backup::v1::EndBackupResponse response;
  // If this fails, the node releases the state by itself.
  stub_->EndBackup(&context, request, &response);
}

absl::Status RecordStoredBackup(const BackupDownload::Options& options,
                                const backup::v1::Header& header) {
  backup::v1::RecordBackupRequest request;
  // The node gets back the header that it sent, without the encryption's fields.
  *request.mutable_header() = header;
  request.mutable_header()->set_format(kBackupFormat);
  request.mutable_header()->clear_key_id();
  request.mutable_header()->clear_salt();
  return AtAnyBackupEndpoint(options, [&](const std::string& endpoint) {
    const Node node(endpoint, BackupChannelOptions(options));
    backup::v1::RecordBackupResponse response;
    return CallBackupNode(node, options.timeout, [&](grpc::ClientContext* context) {
      return backup::v1::Backup::NewStub(node.shared_channel())
          ->RecordBackup(context, request, &response);
    });
  });
}

}  // namespace holdfast
