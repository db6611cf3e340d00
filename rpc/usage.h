// Lets a server wait until its last call or connection is gone.
//
// Thread-safety: Token is thread-safe, but must not run during or after AwaitUnused.

#ifndef HOLDFAST_RPC_USAGE_H_
#define HOLDFAST_RPC_USAGE_H_

#include <memory>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"

namespace holdfast::rpc {

class Usage {
 public:
  std::shared_ptr<void> Token() const { return token_; }

  // Blocks until all tokens are destroyed. False: the timeout passed first.
  bool AwaitUnused(absl::Duration timeout = absl::InfiniteDuration()) {
    token_.reset();
    return unused_.WaitForNotificationWithTimeout(timeout);
  }

 private:
  absl::Notification unused_;
  std::shared_ptr<void> token_{nullptr, [this](void*) { unused_.Notify(); }};
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_USAGE_H_
