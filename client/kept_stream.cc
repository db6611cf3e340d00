#include "client/kept_stream.h"

#include "absl/time/time.h"
#include "base/grpc_deadline.h"

namespace holdfast {
namespace {

constexpr absl::Duration kKeptStreamUsedFor = absl::Seconds(20);
constexpr absl::Duration kKeptStreamExpiresAfter = absl::Seconds(25);

}  // namespace

KeptStream::KeptStream(const Node& node)
    : channel_(node.channel()), old_at_(MonotonicTime::Now() + kKeptStreamUsedFor) {
  context_.set_deadline(GrpcDeadline(kKeptStreamExpiresAfter));
  stream_ = node.holdfast()->AsyncEnqueueStream(&context_, &completions_, Begin());
  // The window shows that the node has accepted the stream, and that no proxy buffers it.
  stream_->Read(&received_, Begin());
}

KeptStream::~KeptStream() {
  context_.TryCancel();
  while (running_ > 0) AwaitAll(MonotonicTime::InfiniteFuture());
  completions_.Shutdown();
}

void* KeptStream::Begin() {
  ++running_;
  return this;
}

bool KeptStream::AwaitAll(MonotonicTime deadline) {
  bool ok = true;
  for (void* tag = nullptr; ok && running_ > 0; --running_) {
    if (completions_.AsyncNext(&tag, &ok, GrpcDeadline(deadline)) !=
        grpc::CompletionQueue::GOT_EVENT) {
      return false;
    }
  }
  return ok;
}

std::optional<grpc::Status> KeptStream::Send(const v1::EnqueueRequest& request,
                                             MonotonicTime deadline,
                                             v1::EnqueueResponse* response) {
  if (!AwaitAll(deadline)) return std::nullopt;
  sent_.set_queue(request.queue());
  *sent_.mutable_jobs() = request.jobs();
  sent_.set_request_id(request.request_id());
  *sent_.mutable_request_id_lifetime() = request.request_id_lifetime();
  sent_.set_request_id_in_slot(request.request_id_in_slot());
  stream_->Write(sent_, Begin());
  stream_->Read(&received_, Begin());
  if (!AwaitAll(deadline) || received_.acknowledgements_size() != 1) return std::nullopt;
  v1::EnqueueAcknowledgement& result = *received_.mutable_acknowledgements(0);
  if (result.has_error()) {
    return grpc::Status(static_cast<grpc::StatusCode>(result.error().code()),
                        result.error().message(), result.error().SerializeAsString());
  }
  response->mutable_results()->Swap(result.mutable_results());
  response->mutable_warnings()->Swap(result.mutable_warnings());
  response->set_replayed(result.replayed());
  return grpc::Status::OK;
}

}  // namespace holdfast
