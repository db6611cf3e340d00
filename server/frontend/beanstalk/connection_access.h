// The identity of one connection. Turns each request into a question for the auth::Gatekeeper, and
// its refusal into a reply.
//
// The protocol has no login. As with IronMQ, a first put with the body "oauth TOKEN" logs in and
// stores nothing. A client certificate or the listener can also identify the connection.
//
// Thread-safety: loop-bound. Ownership: the node's view and the stream outlive it.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_CONNECTION_ACCESS_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_CONNECTION_ACCESS_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/engine/engine.h"
#include "server/frontend/beanstalk/connection_tubes.h"
#include "server/frontend/beanstalk/held_jobs.h"
#include "server/frontend/beanstalk/node_view.h"
#include "server/frontend/beanstalk/request.h"
#include "server/net/stream.h"

namespace holdfast::auth {
class Permissions;
}  // namespace holdfast::auth

namespace holdfast::beanstalk {

class ConnectionAccess {
 public:
  struct Verdict {
    std::string_view reply = {};  // empty: carry out the request
    bool closes = false;
  };

  ConnectionAccess(const NodeView* node, const Stream* stream);
  ~ConnectionAccess();

  // Called from another thread when the connection's credentials are revoked or expire.
  void set_on_lapse(std::function<void()> on_lapse) { on_lapse_ = std::move(on_lapse); }
  // Whether the node requires credentials that the connection has not shown.
  bool AwaitsLogin() const;

  // REQUIRES: the request has no flaw and needs the engine.
  Verdict Admit(const Request& request, const ConnectionTubes& tubes, const HeldJobs& jobs);
  // False if each reserve must count towards a rate.
  bool MayGatherReserves() const;
  // The watched tubes. Every connection starts with "default", so that one needs no permission: it
  // is left out instead.
  std::vector<std::string> TubesToReserve(const ConnectionTubes& tubes) const;

  // The engine for one command or query. Use it at once: the next call changes its scope.
  Engine* EngineFor(Verb verb);
  Engine* EngineFor(const CommandBody& command);
  // nullptr: the connection is anonymous.
  std::shared_ptr<const auth::Permissions> permissions() const;

  // The connection has closed.
  void Leave();

 private:
  struct Identity;

  // Returns the refusal, or "".
  std::string_view LogIn(std::string_view secret, Verb verb);
  // The token if this put is a login, or "".
  std::string_view SecretOfPut(std::string_view body);
  void Audit(const Request& request, std::string_view tube) const;

  const NodeView* const node_;
  const Stream* const stream_;
  std::function<void()> on_lapse_;
  std::unique_ptr<Identity> identity_;  // nullptr: anonymous, or not identified yet
  std::shared_ptr<void> anonymous_stream_;
  bool is_identified_ = false;
  bool has_put_ = false;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_CONNECTION_ACCESS_H_
