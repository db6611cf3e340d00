#include "client/client.h"

#include <algorithm>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/synchronization/notification.h"
#include "base/grpc_deadline.h"
#include "client/endpoint_list.h"
#include "client/hook.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kPauseMax = absl::Milliseconds(400);
// Until the next node is tried, if there is one.
constexpr absl::Duration kConnectWithin = absl::Seconds(3);
constexpr absl::Duration kGiveBackWithin = absl::Seconds(2);
// People are told of a node that made them wait for so long.
constexpr absl::Duration kWorthANotice = absl::Seconds(1);

ChannelOptions ChannelOptionsOf(const Client::Options& options) {
  return {.message_bytes_max = options.message_bytes_max, .credentials = options.credentials};
}

}  // namespace

std::string MakeRequestId() {
  std::random_device random;
  return absl::StrFormat("%08x%08x%08x%08x", random(), random(), random(), random());
}

absl::Duration RequestIdLifetime(absl::Duration timeout) {
  return std::clamp(2 * timeout + absl::Seconds(30), absl::Seconds(30), absl::Minutes(5));
}

Client::Client(const Options& options) : Client(options, ParseEndpoints(options.endpoint)) {}

// Without a usable endpoint there is one node that refuses every call.
Client::Client(const Options& options, const absl::StatusOr<std::vector<std::string>>& endpoints)
    : options_(options),
      status_(endpoints.ok() ? CheckCredentials(options.credentials) : endpoints.status()),
      endpoints_(endpoints.ok() ? *endpoints : std::vector<std::string>{""}),
      nodes_(endpoints_, ChannelOptionsOf(options)) {}

absl::StatusOr<v1::NodeInfo> Client::GetNodeInfo() {
  v1::NodeInfo info;
  const absl::Status status =
      Retry(MonotonicTime::Now() + options_.timeout, Repeat::kAlways,
            [&](const Node& node, grpc::ClientContext* context) {
              return node.admin()->GetNodeInfo(context, v1::GetNodeInfoRequest(), &info);
            });
  if (!status.ok()) return status;
  return info;
}

v1::Holdfast::Stub* Client::stub() {
  const bool by_name = UsesTls(options_.credentials) && options_.credentials.server_name.empty();
  if (nodes_.size() == 1 || by_name) return nodes_.current()->holdfast();
  absl::call_once(stub_once_, [this] {
    stub_ =
        v1::Holdfast::NewStub(OpenChannel(GrpcTargetOfAll(endpoints_), ChannelOptionsOf(options_)));
  });
  return stub_.get();
}

void Client::Notice(const Node& node, const absl::Status& why, const Node& next) const {
  CallHook(options_.on_notice, DescribeMove(node, why, next));
}

void Client::GiveBack(const Attempt& attempt) {
  bool sent = false;
  Try(*nodes_.current(), MonotonicTime::Now() + kGiveBackWithin, Repeat::kAlways, attempt, &sent)
      .IgnoreError();
}

absl::Status Client::Try(const Node& node, MonotonicTime deadline, Repeat repeat,
                         const Attempt& attempt, bool* sent) {
  *sent = false;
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
  *sent = true;
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(deadline));
  return FromGrpc(attempt(node, &context));
}

absl::Status Client::Retry(MonotonicTime deadline, Repeat repeat, const Attempt& attempt) {
  if (!status_.ok()) return status_;
  absl::Duration pause = kPauseMin;
  absl::Status answer;  // what came of the last attempt that reached a node
  for (size_t tries = 1;; ++tries) {
    const Node& node = *nodes_.current();
    const MonotonicTime begin = MonotonicTime::Now();
    bool sent = false;
    const absl::Status status = Try(node, deadline, repeat, attempt, &sent);
    if (sent) answer = status;
    const bool passing = IsPassing(status);
    if (!passing && !absl::IsDeadlineExceeded(status)) return status;
    // A node that has too much to do is not helped by asking the others, who ask it.
    // A full disk may be this node's problem alone.
    const bool stay = absl::IsResourceExhausted(status) && DetailsOf(status).reason != "DISK_FULL";
    const Node& next = stay ? node : *nodes_.MoveFrom(&node);
    const bool may_repeat = repeat == Repeat::kAlways || !sent || NothingWasDone(status);
    if (!passing || !may_repeat) return status;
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
