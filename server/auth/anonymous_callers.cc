#include "server/auth/anonymous_callers.h"

#include <string>

#include "base/logging.h"

namespace holdfast::auth {

void AnonymousCallers::Count(std::string_view peer, std::string_view action) {
  // `holdfast health` makes this call, but also succeeds if it is refused.
  if (action == "/holdfast.v1.Admin/GetNodeInfo") return;
  stripes_[ThreadStripe()].calls.fetch_add(1, std::memory_order_relaxed);
  if (!logs_next_.load(std::memory_order_relaxed) || !logs_next_.exchange(false)) return;
  LogEvent(Severity::kInfo, "anonymous_caller",
           "a client has no credentials, so --auth required would refuse it",
           {{"peer", std::string(peer)}, {"action", std::string(action)}});
}

uint64_t AnonymousCallers::calls() const {
  uint64_t calls = 0;
  for (const Stripe& stripe : stripes_) calls += stripe.calls.load(std::memory_order_relaxed);
  return calls;
}

}  // namespace holdfast::auth
