#include "server/auth/anonymous_callers.h"

#include <string>

#include "base/logging.h"

namespace holdfast::auth {

void AnonymousCallers::Count(std::string_view peer, std::string_view action) {
  // `holdfast health` makes this call, but also succeeds if it is refused.
  if (action == "/holdfast.v1.Admin/GetNodeInfo") return;
  calls_.fetch_add(1, std::memory_order_relaxed);
  if (!logs_next_.load(std::memory_order_relaxed) || !logs_next_.exchange(false)) return;
  LogEvent(Severity::kInfo, "anonymous_caller",
           "a client has no credentials, so --auth required would refuse it",
           {{"peer", std::string(peer)}, {"action", std::string(action)}});
}

}  // namespace holdfast::auth
