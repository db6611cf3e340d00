// Finds the addresses of receivers' hosts without blocking. Addresses and localhost need no lookup.
//
// Bounds: a name has one lookup at a time, and its result is kept for a few seconds. At most 1,024
// names are looked up at a time, and as many are kept. A result has at most 16 addresses.
// Thread-safety: loop-bound.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_RESOLVER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_RESOLVER_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/executor.h"
#include "replication/transport/name_resolver.h"
#include "server/config/push_allow.h"

namespace holdfast {

class PushResolver {
 public:
  // At least one, or an error with a sentence. RESOURCE_EXHAUSTED: too many lookups are running.
  using Addresses = absl::StatusOr<std::vector<PushAddress>>;
  using MakeNames = std::function<std::unique_ptr<NameResolver>()>;

  class Waiter {
   public:
    virtual void OnResolved(Addresses addresses) = 0;

   protected:
    ~Waiter() = default;
  };

  // Calls `make_names` before the first lookup.
  PushResolver(Executor* loop, MakeNames make_names)
      : loop_(loop), make_names_(std::move(make_names)) {}
  PushResolver(const PushResolver&) = delete;
  PushResolver& operator=(const PushResolver&) = delete;

  // Calls `waiter` once, perhaps before it returns, unless it is cancelled.
  void Resolve(const std::string& host, Waiter* waiter);
  void Cancel(const std::string& host, Waiter* waiter);
  // Moves an address that could not be reached to the end of the kept result.
  void Demote(const std::string& host, const PushAddress& address);

 private:
  struct Kept {
    Addresses addresses;
    int64_t until_micros = 0;
  };

  void Finish(const std::string& host, const Addresses& addresses);

  Executor* const loop_;
  const MakeNames make_names_;
  // A result may reach the loop after this object has gone.
  const std::shared_ptr<PushResolver*> self_ = std::make_shared<PushResolver*>(this);
  std::unique_ptr<NameResolver> names_;
  std::map<std::string, std::list<Waiter*>> lookups_;
  std::map<std::string, Kept> kept_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_RESOLVER_H_
