// The connections to all receivers. A request takes the connection to its scheme, host and port
// that was used last, or else a new one.
//
// Bounds: at the limit, the connection that has been idle longest makes room. If none is idle, the
// request is answered as unsent. The last quarter of the places is for receivers that have few
// connections, so that those that hang cannot take all.
// Thread-safety: loop-bound. Ownership: the parts outlive it.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_POOL_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_POOL_H_

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "base/log_limit.h"
#include "server/net/http_client/push_connection.h"
#include "server/net/http_client/push_request.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {

class PushPool {
 public:
  // Each connection also takes one of the parts' places.
  PushPool(const PushClientParts& parts, size_t connections_max)
      : parts_(parts), connections_max_(connections_max) {}
  // Aborts all connections.
  ~PushPool();  // NOLINT(bugprone-exception-escape): shared_from_this has an owner
  PushPool(const PushPool&) = delete;
  PushPool& operator=(const PushPool&) = delete;

  // May answer before it returns.
  void Send(const PushUrl& url, PushRequest request);

 private:
  struct Member;
  using Members = std::list<Member>;
  struct Origin {
    size_t connections = 0;
    std::list<Members::iterator> idle = {};  // the longest idle first
  };
  using Origins = std::map<std::string, Origin>;
  struct Member {
    std::shared_ptr<PushConnection> connection = nullptr;
    Origins::iterator origin = {};
    bool is_idle = false;
    std::list<Members::iterator>::iterator place_in_origin = {};  // while it is idle
  };

  bool TakePlace(size_t origin_connections);
  void SetIdle(Members::iterator member);
  void SetBusy(Members::iterator member);
  void Forget(Members::iterator member);

  const PushClientParts parts_;
  const size_t connections_max_;
  LogLimit warnings_;
  Origins origins_;
  Members busy_;
  Members idle_;  // the longest idle first
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_POOL_H_
