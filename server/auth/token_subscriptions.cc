#include "server/auth/token_subscriptions.h"

#include <cstdint>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/api/warning_read.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast::auth {
namespace {

constexpr int kTokenSubscriptionsMax = 1000;
constexpr uint32_t kSearchedQueuesPerPage = 1000;
constexpr absl::Duration kSubscriptionSearchTime = absl::Seconds(3);

struct SubscriptionSearch {
  Engine* engine = nullptr;
  std::string token;
  rpc::Call* call = nullptr;
  v1::RevokeTokenResponse* response = nullptr;
  MonotonicTime deadline;

  void ReadAfter(const std::string& queue) const {
    const QueueListQuery page = {.after = queue,
                                 .prefix = {},
                                 .limit = kSearchedQueuesPerPage,
                                 .stale = true,
                                 .partial = true};
    AskForWarning(
        engine, call, page, [next = *this](const QueryResult& read) { next.OnPage(read); },
        deadline - MonotonicTime::Now());
  }

  void OnPage(const QueryResult& read) const {
    for (const QueueRecord& queue : read.queues) {
      if (queue.push != nullptr) Add(queue);
    }
    const bool goes_on = read.more && !read.queues.empty() && MonotonicTime::Now() < deadline;
    if (!read.status.ok() || !read.missing_shards.empty() || (read.more && !goes_on)) {
      response->set_incomplete(true);
    }
    goes_on ? ReadAfter(read.queues.back().name) : call->Finish(grpc::Status::OK);
  }

  void Add(const QueueRecord& queue) const {
    const PushSettings settings = DecodePushSettings(queue.push->settings).value_or(PushSettings());
    for (const PushSubscriber& subscriber : settings.subscribers) {
      if (subscriber.creator != token) continue;
      if (response->subscriptions_size() == kTokenSubscriptionsMax)
        return response->set_incomplete(true);
      v1::TokenSubscription* const found = response->add_subscriptions();
      found->set_queue(queue.name);
      found->set_subscriber(subscriber.name);
    }
  }
};

}  // namespace

void FinishWithSubscriptions(Engine* engine, const std::string& token, rpc::Call* call,
                             v1::RevokeTokenResponse* response) {
  const SubscriptionSearch search = {.engine = engine,
                                     .token = token,
                                     .call = call,
                                     .response = response,
                                     .deadline = MonotonicTime::Now() + kSubscriptionSearchTime};
  search.ReadAfter("");
}

}  // namespace holdfast::auth
