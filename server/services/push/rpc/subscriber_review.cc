#include "server/services/push/rpc/subscriber_review.h"

#include <atomic>
#include <cstddef>
#include <memory>

#include "server/api/setting_warnings.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/services/push/settings/subscriber_warnings.h"

namespace holdfast {
namespace {

// The reads run in parallel, so that their timeouts do not add up.
struct SubscriberReads {
  rpc::Call* call = nullptr;
  std::string topic;
  SubscriberReview::Proceed proceed;
  CallWarnings warnings;
  std::vector<SettingWarnings> found;  // by subscriber; each read writes its own
  std::atomic<size_t> pending{1};      // the reads, and the loop that starts them

  void EndOne() {
    if (--pending > 0) return;
    for (const SettingWarnings& each : found) AddSettingWarnings(each, topic, &warnings);
    if (const auto rejection = warnings.Rejection()) return call->Finish(rejection->ToGrpc());
    proceed(warnings);
  }
};

}  // namespace

void SubscriberReview::Run(rpc::Call* call, const std::string& topic,
                           const std::vector<PushSubscriber>& subscribers, Proceed proceed) const {
  const auto reads = std::make_shared<SubscriberReads>();
  reads->call = call;
  reads->topic = topic;
  reads->proceed = std::move(proceed);
  reads->warnings = CallWarnings(call);
  reads->found.resize(subscribers.size());
  for (size_t i = 0; i < subscribers.size(); ++i) {
    AddSettingWarnings(FilterWarnings(subscribers[i]), topic, &reads->warnings);
    AddSettingWarnings(AddressWarnings(subscribers[i], allowed_), topic, &reads->warnings);
    const std::string& queue = subscribers[i].queue;
    if (queue.empty() || !auth::CallerOf(call).May(auth::Permission::kInspect, queue)) continue;
    ++reads->pending;
    // Stale, because the queue's shard may have no quorum.
    AskForWarning(engine_, call, QueueQuery{.queue = queue, .stale = true},
                  [reads, i](const QueryResult& read) {
                    if (!read.queues.empty()) {
                      reads->found[i] = CopyWarnings(reads->topic, read.queues.front());
                    }
                    reads->EndOne();
                  });
  }
  reads->EndOne();
}

}  // namespace holdfast
