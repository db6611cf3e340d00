#include "client/overlapped_call.h"

#include <algorithm>

#include "base/grpc_deadline.h"
#include "client/doubt.h"
#include "client/status.h"

namespace holdfast {
namespace {

// Unless the cluster has been slow.
constexpr absl::Duration kOverlapAfter = absl::Milliseconds(500);
constexpr absl::Duration kOverlapPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kOverlapPauseMax = absl::Milliseconds(400);
constexpr size_t kOpenCopiesMax = 3;
constexpr char kNodeInfoPath[] = "/holdfast.v1.Admin/GetNodeInfo";

using MessageBytes = grpc::SerializationTraits<grpc::protobuf::MessageLite>;

// The cluster remembers OUTBOX_FULL, so every further copy would get it too.
bool IsTemporaryForCopy(const absl::Status& error) {
  return (IsPassing(error) && !IsOutboxFull(error) && !IsQueueFull(error)) ||
         absl::IsDeadlineExceeded(error);
}

}  // namespace

OverlappedCall::~OverlappedCall() {
  CancelOpen();
  completions_.Shutdown();
}

grpc::Status OverlappedCall::Run(const Node& node, grpc::ClientContext* context,
                                 const grpc::protobuf::MessageLite& request,
                                 grpc::protobuf::MessageLite* response) {
  bool owns_bytes = false;
  grpc::Status serialized = MessageBytes::Serialize(request, &request_, &owns_bytes);
  if (!serialized.ok()) return serialized;
  patience_ = latency_->Limit(kOverlapAfter);
  next_copy_ = begin_ + patience_;
  Copy& original = copies_.emplace_back();
  original.node = &node;
  original.context = context;
  Start(&original);

  const Copy* const last = Race(response);
  const absl::Status error = FromGrpc(last->status);
  const bool has_responded = error.ok() || !IsTemporaryForCopy(error);
  // The client itself learns only from successes, and only if it follows leaders.
  if (has_responded && (error.ok() ? client_->routes() == nullptr : copies_.size() > 1)) {
    latency_->Observe(MonotonicTime::Now() - last->sent);
  }
  if (copies_.size() == 1) return original.status;
  if (has_responded) Prefer(*last);
  const bool is_in_doubt = open_ > 0 || in_doubt_ > 0;
  CancelOpen();
  if (error.ok()) return grpc::Status::OK;
  // The caller attributes the error to the original's node.
  const grpc::Status& failure = has_responded ? last->status : original.status;
  const absl::Status why = FromGrpc(failure);
  return is_in_doubt && (has_responded || !LeavesDoubt(why)) ? UnknownDespite(why) : failure;
}

OverlappedCall::Copy* OverlappedCall::Race(grpc::protobuf::MessageLite* response) {
  for (;;) {
    Copy* const copy = Await(next_copy_);
    if (copy == nullptr) {
      AddCopy();
      continue;
    }
    if (copy->is_check && FollowCheck(copy)) continue;
    if (copy->status.ok() &&
        (!copy->response.Valid() || !MessageBytes::Deserialize(&copy->response, response).ok())) {
      // A blocking call has the same error.
      copy->status = {grpc::UNIMPLEMENTED, "No message returned for unary request"};
    }
    const absl::Status error = FromGrpc(copy->status);
    if (copy->chosen != nullptr) copy->chosen->Record(error);
    if (error.ok() || !IsTemporaryForCopy(error)) return copy;
    if (!copy->is_check && LeavesDoubt(error)) ++in_doubt_;
    if (open_ == 0) return copy;
    pause_ = std::clamp(2 * pause_, kOverlapPauseMin, kOverlapPauseMax);
    next_copy_ = MonotonicTime::Now() + std::max(pause_, DetailsOf(error).retry_after);
    // All copies have the same deadline.
    if (absl::IsDeadlineExceeded(error)) next_copy_ = MonotonicTime::InfiniteFuture();
  }
}

void OverlappedCall::Start(Copy* copy) {
  copy->sent = MonotonicTime::Now();
  const grpc::Slice nothing;
  copy->reader = grpc::GenericStub(copy->node->shared_channel())
                     .PrepareUnaryCall(copy->context, copy->is_check ? kNodeInfoPath : path_,
                                       copy->is_check ? grpc::ByteBuffer(&nothing, 1) : request_,
                                       &completions_);
  copy->reader->StartCall();
  copy->reader->Finish(&copy->response, &copy->status, copy);
  copy->is_open = true;
  ++open_;
}

void OverlappedCall::StartCopy(Copy* copy) {
  copy->is_check = !copy->node->check()->HasPassed();
  copy->reader.reset();
  copy->own_context = std::make_unique<grpc::ClientContext>();
  copy->context = copy->own_context.get();
  copy->context->set_deadline(copies_.front().context->raw_deadline());
  client_->warnings()->AskToReject(copy->context);
  Start(copy);
}

bool OverlappedCall::FollowCheck(Copy* copy) {
  v1::NodeInfo info;
  if (copy->status.ok() && copy->response.Valid() &&
      MessageBytes::Deserialize(&copy->response, &info).ok() &&
      copy->node->check()->Judge(info).ok()) {
    StartCopy(copy);
    return true;
  }
  // The error says nothing about the request, so it must not end the attempt.
  if (!IsTemporaryForCopy(FromGrpc(copy->status))) {
    copy->status = {grpc::UNAVAILABLE, "the node did not pass the check of its version"};
  }
  return false;
}

void OverlappedCall::AddCopy() {
  next_copy_ = MonotonicTime::InfiniteFuture();
  if (open_ >= kOpenCopiesMax) return;
  if (turns_.empty()) turns_ = client_->nodes()->InOrder();
  const auto turn = std::find_if(turns_.begin(), turns_.end(), [this](const Node* each) {
    return std::none_of(copies_.begin(), copies_.end(), [&](const Copy& copy) {
      return copy.is_open && copy.node->endpoint() == each->endpoint();
    });
  });
  if (turn == turns_.end()) return;
  Node* const node = *turn;
  std::rotate(turns_.begin(), turn + 1, turns_.end());
  copies_.remove_if([](const Copy& copy) { return !copy.is_open && copy.chosen != nullptr; });
  Copy& copy = copies_.emplace_back();
  copy.chosen = node;
  copy.connection = node->Connection();
  copy.node = copy.connection.get();
  StartCopy(&copy);
  next_copy_ = copy.sent + 2 * patience_;
}

OverlappedCall::Copy* OverlappedCall::Await(MonotonicTime deadline) {
  void* tag = nullptr;
  bool ok = false;
  if (completions_.AsyncNext(&tag, &ok, GrpcDeadline(deadline)) !=
      grpc::CompletionQueue::GOT_EVENT) {
    return nullptr;
  }
  auto* const copy = static_cast<Copy*>(tag);
  copy->is_open = false;
  --open_;
  return copy;
}

void OverlappedCall::CancelOpen() {
  for (const Copy& copy : copies_) {
    if (copy.is_open) copy.context->TryCancel();
  }
  while (open_ > 0) Await(MonotonicTime::InfiniteFuture());
}

void OverlappedCall::Prefer(const Copy& copy) {
  client_->nodes()->Use(*copy.node);
  const Copy& original = copies_.front();
  if (!original.is_open) return;
  if (client_->routes() != nullptr) client_->routes()->Avoid(*original.node);
  client_->Notice(*original.node, absl::UnavailableError("another node responded first"),
                  *copy.node);
}

}  // namespace holdfast
