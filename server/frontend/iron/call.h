// One request to IronMQ's API: its caller, the engine as that caller may use it, and its response.
//
// Thread-safety: LogIn runs on the connection's loop. After that, the steps of a call run on any
// thread, one after the other. Ownership: the callbacks of its steps share it.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_CALL_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_CALL_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/auth/confined_engine.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/login.h"
#include "server/auth/rules.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/frontend/iron/iron_api.h"
#include "server/frontend/iron/route.h"
#include "server/net/http/http_message.h"
#include "server/net/http/text_converter.h"

namespace holdfast::iron {

// What all calls of a node share.
struct Environment {
  explicit Environment(ApiOptions given) : options(std::move(given)), returns(options.engine) {}

  const ApiOptions options;
  ReturnPath returns;
  mutable TextConverter converter{"http_iron"};  // last, because its tasks use the others
};

class Call : public std::enable_shared_from_this<Call> {
 public:
  Call(const Environment* environment, Target target, HttpRequest request, HttpRespond respond);

  const Environment& environment() const { return *environment_; }
  const Target& target() const { return target_; }
  const std::string& queue() const { return target_.queue; }
  const HttpRequest& request() const { return request_; }
  // Frees its memory before a long wait.
  void ForgetRequest();
  // Runs a step that reads or writes so many bytes of JSON.
  template <class Step>
  void Convert(size_t bytes, Step step) const {
    environment_->converter.Run(bytes, std::move(step));
  }
  ClientKey client() const { return client_; }
  const auth::Caller& caller() const;
  // Whether the request has a valid token, which a page of another site cannot know.
  bool has_token() const { return login_ != nullptr && !login_->secret.empty(); }

  // Each of these returns false once it has answered with a refusal. `action` and `rule` are
  // constants. Call Admit once, after LogIn.
  bool LogIn(std::string_view action);
  bool Admit(const auth::Rule& rule);
  // As Gatekeeper::WatchLogin; nullptr for an anonymous caller. Call it before Admit.
  auth::Gatekeeper::Watch WatchLogin(std::string_view action,
                                     std::function<void(const Failure&)> end) const;
  // Puts the call into the audit log, whatever its rule says.
  void Audit(std::string detail);

  // REQUIRES, for these three: the call was admitted. Jobs of other queues are not found.
  Engine* engine();
  void Execute(CommandBody body, ExecuteDone done);
  // Reads the call's queue. If that fails, it answers and does not call `then`.
  void WithQueue(absl::AnyInvocable<void(const QueueRecord&, const QueueResult&) &&> then);

  // Exactly one of these ends the call.
  void Reply(HttpResponse response);
  // 200, with IronMQ's word for it.
  void Confirm(std::string_view text);
  // A missing message is reported as a missing queue if that is the cause.
  void Fail(const Failure& failure);
  void Fail(const absl::Status& status) { Fail(FailureOf(status)); }

 private:
  // For a failure that the audit log already has. Returns false.
  bool Refuse(const Failure& failure);
  void Record(const Failure* failure) const;

  const Environment* const environment_;
  const Target target_;
  HttpRequest request_;
  const HttpRespond respond_;
  const ClientKey client_;
  std::shared_ptr<const auth::Login> login_;  // nullptr: anonymous
  std::optional<auth::ConfinedEngine> confined_;
  std::string_view action_;
  std::optional<std::string> audit_detail_;  // nullopt: only a refusal is recorded
};

using CallPtr = std::shared_ptr<Call>;

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_CALL_H_
