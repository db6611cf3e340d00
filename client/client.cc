#include "client/client.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/synchronization/notification.h"
#include "base/grpc_deadline.h"
#include "base/printable.h"
#include "client/doubt.h"
#include "client/endpoint_list.h"
#include "client/hook.h"
#include "client/joint_calls.h"
#include "client/overlapped_call.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kPauseMax = absl::Milliseconds(400);
// Until the next node is tried, if there is one.
constexpr absl::Duration kConnectWithin = absl::Seconds(3);
constexpr absl::Duration kGiveBackWithin = absl::Seconds(2);
// Until a leader that a node has named is given up, or a third of the timeout if that is less.
// A slow cluster gets longer, but a third of the timeout stays for the other nodes.
constexpr absl::Duration kLeaderAnswersWithin = absl::Seconds(5);
// People are told of a node that made them wait for so long.
constexpr absl::Duration kWorthANotice = absl::Seconds(1);

ChannelOptions ChannelOptionsOf(const Client::Options& options, const ClientWarnings& warnings) {
  return {.message_bytes_max = options.message_bytes_max,
          .credentials = options.credentials,
          .accept_header = warnings.AcceptHeader()};
}

absl::Status CheckClientSettings(const Client::Options& options, const ClientWarnings& warnings) {
  return warnings.status().ok() ? CheckCredentials(options.credentials) : warnings.status();
}

bool HasPlaintextToken(const ClientCredentials& credentials) {
  return !UsesTls(credentials) &&
         (!credentials.token.empty() || credentials.token_source != nullptr);
}

// A token in plaintext goes only where the user has sent it.
bool FollowsLeaders(const Client::Options& options) {
  return options.follow_leaders && !HasPlaintextToken(options.credentials);
}

void WarnIfNotLocal(const std::vector<std::string>& endpoints) {
  const auto remote = std::find_if_not(endpoints.begin(), endpoints.end(), IsLocalEndpoint);
  if (remote == endpoints.end()) return;
  std::fprintf(stderr, "holdfast: warning: TLS is off, so the token travels to %s in plain text\n",
               Printable(*remote).c_str());
}

// A token source may give each thread another token. A shared Reserve gets up to 3 MiB of bodies.
bool SharesCalls(const Client::Options& options) {
  return options.credentials.token_source == nullptr &&
         (options.message_bytes_max < 0 || options.message_bytes_max >= (4 << 20));
}

// A node that has too much to do is not helped by asking the others, who ask it.
// A full disk may be this node's problem alone.
bool IsBusyNode(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && DetailsOf(status).reason != "DISK_FULL";
}

// Whether another node might not give this error.
bool IsFaultOfNode(const absl::Status& status) {
  return (IsPassing(status) && !IsBusyNode(status)) || absl::IsDeadlineExceeded(status) ||
         absl::IsUnauthenticated(status) || absl::IsUnimplemented(status) ||
         absl::IsInternal(status);
}

// It needs no token, unlike the check of a node's version, and is the same in every version.
bool IsHealthCheck(const grpc::protobuf::MessageLite* request) {
  return request != nullptr && request->GetTypeName() == "grpc.health.v1.HealthCheckRequest";
}

// Whether an earlier attempt's error explains a failed call better than a later one's.
bool ExplainsMore(const absl::Status& earlier, const absl::Status& later) {
  // A damaged node stops, and the errors that follow do not say why.
  if (absl::IsDataLoss(earlier)) return !absl::IsResourceExhausted(later);
  return IsForeign(earlier) && !IsForeign(later) && DetailsOf(later).reason.empty();
}

}  // namespace

std::string MakeRequestId() {
  std::array<uint32_t, 4> bits = {};
  // In a virtual machine, a new random_device costs more than the rest of a call.
  if (getentropy(bits.data(), sizeof(bits)) != 0) {
    std::random_device random;
    for (uint32_t& word : bits) word = random();
  }
  return absl::StrFormat("%08x%08x%08x%08x", bits[0], bits[1], bits[2], bits[3]);
}

absl::Duration RequestIdLifetime(absl::Duration timeout) {
  return std::clamp(2 * timeout + absl::Seconds(30), absl::Seconds(30), absl::Minutes(5));
}

Client::Client(const Options& options) : Client(options, ParseEndpoints(options.endpoint)) {}

// Without a usable endpoint there is one node that refuses every call.
Client::Client(const Options& options, const absl::StatusOr<std::vector<std::string>>& endpoints)
    : options_(options),
      warnings_({.mode = options.warnings,
                 .silenced = options.silence_warnings,
                 .accepted = options.accept}),
      status_(endpoints.ok() ? CheckClientSettings(options, warnings_) : endpoints.status()),
      endpoints_(endpoints.ok() ? *endpoints : std::vector<std::string>{""}),
      nodes_(endpoints_, ChannelOptionsOf(options, warnings_)),
      routes_(FollowsLeaders(options)
                  ? std::make_unique<Routes>(ChannelOptionsOf(options, warnings_))
                  : nullptr),
      joint_(SharesCalls(options) ? std::make_shared<JointCalls>(this) : nullptr) {
  if (status_.ok() && HasPlaintextToken(options.credentials)) WarnIfNotLocal(endpoints_);
}

absl::StatusOr<v1::NodeInfo> Client::GetNodeInfo() {
  v1::NodeInfo info;
  const absl::Status status = Retry(MonotonicTime::Now() + options_.timeout, Repeat::kAlways,
                                    [&](const Node& node, grpc::ClientContext* context) {
                                      grpc::Status result =
                                          node.admin()->GetNodeInfo(context, {}, &info);
                                      // The next call needs no check then, unless the node is too
                                      // old.
                                      if (result.ok()) node.check()->Judge(info);
                                      return result;
                                    },
                                    {.level = 0});
  if (!status.ok()) return status;
  return info;
}

v1::Holdfast::Stub* Client::stub() {
  const bool by_name = UsesTls(options_.credentials) && options_.credentials.server_name.empty();
  if (nodes_.size() == 1 || by_name) return nodes_.current()->holdfast();
  absl::call_once(stub_once_, [this] {
    stub_ = v1::Holdfast::NewStub(
        OpenChannel(GrpcTargetOfAll(endpoints_), ChannelOptionsOf(options_, warnings_)));
  });
  return stub_.get();
}

void Client::Notice(const Node& node, const absl::Status& why, const Node& next) const {
  CallHook(options_.on_notice, DescribeMove(node, why, next));
}

void Client::GiveBack(const Attempt& attempt) {
  Reached reached = Reached::kNothing;
  Try(*nodes_.current()->Connection(), MonotonicTime::Now() + kGiveBackWithin, Repeat::kAlways,
      attempt, {}, &reached)
      .IgnoreError();
}

absl::Status Client::CheckNode(const Node& node, MonotonicTime deadline, uint32_t level) {
  if (node.check()->HasPassed(level)) return absl::OkStatus();
  const absl::Duration patience = latency_.Limit(kConnectWithin);
  const MonotonicTime limit = MonotonicTime::Now() + patience;
  if (limit >= deadline || !nodes_.HasOtherThan(node)) return node.CheckVersion(deadline, level);
  absl::Status status = node.CheckVersion(limit, level);
  if (!absl::IsDeadlineExceeded(status)) return status;
  latency_.Observe(patience);  // all nodes may be slow, so the next one gets longer
  return absl::UnavailableError(
      absl::StrCat("no response within ", absl::FormatDuration(patience)));
}

absl::Status Client::Try(const Node& node, MonotonicTime deadline, Repeat repeat,
                         const Attempt& attempt, const Routing& routing, Reached* reached) {
  if (nodes_.size() > 1 || repeat == Repeat::kIfNothingWasDone) {
    const absl::Duration patience = std::min(kConnectWithin, deadline - MonotonicTime::Now());
    if (!AwaitDecided(node.channel(), patience)) {
      return absl::UnavailableError(
          absl::StrCat("no connection within ", absl::FormatDuration(patience)));
    }
    // A call without a connection fails too, and says why, but not that it was never sent.
    if (repeat == Repeat::kIfNothingWasDone &&
        node.channel()->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
      return absl::UnavailableError("no connection");
    }
  }
  *reached = Reached::kCheck;
  if (!node.check()->HasPassed(routing.level) && !IsHealthCheck(routing.request)) {
    if (absl::Status status = CheckNode(node, deadline, routing.level); !status.ok()) return status;
  }
  *reached = Reached::kCall;
  return SendOnce(node, deadline, attempt, routing);
}

grpc::Status Client::SendOverlapped(const char* path, MonotonicTime begin, const Node& node,
                                    grpc::ClientContext* context,
                                    const grpc::protobuf::MessageLite& request,
                                    grpc::protobuf::MessageLite* response) {
  // A larger request may just be slow to send, and a copy would slow it further.
  constexpr size_t kOverlappedBytesMax = size_t{1} << 20;
  if (!nodes_.HasOtherThan(node) || request.ByteSizeLong() > kOverlappedBytesMax) {
    return node.Call(path, context, request, response);
  }
  return OverlappedCall(this, &latency_, path, begin).Run(node, context, request, response);
}

absl::Status Client::SendOnce(const Node& node, MonotonicTime deadline, const Attempt& attempt,
                              const Routing& routing) {
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(deadline));
  const MonotonicTime begin = MonotonicTime::Now();
  absl::Status status = FromGrpcAt(node.endpoint(), attempt(node, &context));
  // Calls that are not routed may need no disk, or scan a whole queue.
  if (routing.key != nullptr && (status.ok() || absl::IsDeadlineExceeded(status))) {
    const absl::Duration took = MonotonicTime::Now() - begin - routing.wait;
    if (!status.ok() || routing.wait == absl::ZeroDuration()) latency_.Observe(took);
  }
  return status;
}

std::optional<absl::Status> Client::TryLeader(MonotonicTime deadline, const Attempt& attempt,
                                              const Routing& routing) {
  if (routing.key == nullptr || routes_->shards() == 0) return std::nullopt;
  const std::shared_ptr<Node> leader = routes_->Find(routing.key(routes_->shards()));
  if (leader == nullptr) return std::nullopt;
  const absl::Duration patience =
      std::min(latency_.Limit(std::min(kLeaderAnswersWithin, options_.timeout / 3)),
               options_.timeout * 2 / 3);
  absl::Status status =
      SendOnce(*leader, std::min(deadline, MonotonicTime::Now() + routing.wait + patience), attempt,
               routing);
  if (IsFaultOfNode(status)) routes_->Avoid(*leader);
  return status;
}

absl::Status Client::Retry(MonotonicTime deadline, Repeat repeat, const Attempt& plain_attempt,
                           const Routing& routing) {
  if (!status_.ok()) return status_;
  bool is_in_doubt = false;
  const Attempt attempt = [&](const Node& node, grpc::ClientContext* context) {
    warnings_.AskToReject(context);
    grpc::Status status = plain_attempt(node, context);
    is_in_doubt |= LeavesDoubt(FromGrpc(status));
    // An attempt on a kept stream makes no call, so it has no headers.
    if (!status.ok() || routing.key == nullptr || context->c_call() == nullptr) return status;
    if (const auto hint = ReadHint(*context)) routes_->Learn(routing.key(hint->shards), *hint);
    return status;
  };
  absl::Status status = TryNodes(deadline, repeat, attempt, routing);
  if (!is_in_doubt || !PrecedesRequestId(status) || routing.request == nullptr ||
      OnlyReads(std::string(routing.request->GetTypeName()))) {
    return status;
  }
  return FromGrpc(UnknownDespite(status));
}

absl::Status Client::TryNodes(MonotonicTime deadline, Repeat repeat, const Attempt& attempt,
                              const Routing& routing) {
  absl::Duration pause = kPauseMin;
  absl::Status answer;  // what came of the last attempt that reached a node
  // Routed requests can always be repeated.
  if (const std::optional<absl::Status> direct = TryLeader(deadline, attempt, routing)) {
    answer = *direct;
    if (IsQueueFull(answer)) return answer;
    if (!IsFaultOfNode(answer) && !IsPassing(answer)) return answer;
    if (!IsFaultOfNode(answer)) {
      const absl::Duration wait = std::max(pause, DetailsOf(answer).retry_after);
      if (MonotonicTime::Now() + wait >= deadline) return answer;
      absl::Notification().WaitForNotificationWithTimeout(wait);
    }
  }
  for (size_t tries = 1;; ++tries) {
    Node& node = *nodes_.current();
    const MonotonicTime begin = MonotonicTime::Now();
    Reached reached = Reached::kNothing;
    const absl::Status status =
        Try(*node.Connection(), deadline, repeat, attempt, routing, &reached);
    node.Record(status);
    if (IsQueueFull(status)) return status;
    if (reached != Reached::kNothing && !ExplainsMore(answer, status)) answer = status;
    const bool passing = IsPassing(status);
    if (!passing && !absl::IsDeadlineExceeded(status)) return status;
    const bool stay = IsBusyNode(status);
    const Node& next = stay ? node : *nodes_.MoveFrom(&node);
    const bool may_repeat =
        repeat == Repeat::kAlways || reached != Reached::kCall || NothingWasDone(status);
    if (!passing || !may_repeat) return ExplainsMore(answer, status) ? answer : status;
    const MonotonicTime now = MonotonicTime::Now();
    absl::Duration wait;
    if (stay || tries % nodes_.size() == 0) {
      wait = std::max(pause, DetailsOf(status).retry_after);
      pause = std::min(pause * 2, kPauseMax);
    }
    // A node that is up knows more than the lack of a connection to another: that no majority is.
    if (now + wait >= deadline) return answer.ok() ? status : answer;
    if (tries <= nodes_.size() && now - begin >= kWorthANotice) Notice(node, status, next);
    absl::Notification().WaitForNotificationWithTimeout(wait);
  }
}

}  // namespace holdfast
