#include "server/auth/call_guard.h"

#include <atomic>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "rpc/service.h"
#include "server/auth/confined_engine.h"
#include "server/auth/request_fields.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

// More than any valid name has.
constexpr size_t kAuditedQueueBytesMax = 260;

struct GuardedCall : CallAccess {
  GuardedCall(const Rule* its_rule, ConfinedEngine::Options options)
      : rule(its_rule), login(options.login.get()), confined(std::move(options)) {
    caller = login->caller.get();
    engine = &confined;
  }

  static GuardedCall* Of(const rpc::Call& call) {
    return static_cast<GuardedCall*>(static_cast<CallAccess*>(call.guard_state().get()));
  }

  const Rule* const rule;
  const Login* const login;  // `confined` owns it
  ConfinedEngine confined;
  Usage::Seat waiter;
  Gatekeeper::Watch watch;
  bool was_refused = false;
  std::atomic<bool> was_ended = false;
};

AuditRecord RecordOfCall(const rpc::Call& call, const Caller& caller) {
  return {.identity = caller.name(), .peer = call.connection().peer, .action = call.method().path};
}

Rule RuleOfRequest(Rule rule, const rpc::Message& request) {
  if (rule.by_key != nullptr && JobKeyIn(request) != nullptr) return *rule.by_key;
  // Logs must not use up the calls that renewals and deletes need.
  if (rule.action == "/holdfast.v1.Holdfast/Touch" &&
      !static_cast<const holdfast::v1::TouchRequest&>(request).log().empty()) {
    rule.traits |= kYields;
  }
  return rule;
}

// A program of the basic API exits after UNAUTHENTICATED, although it may have a newer token than
// its open call. The libraries of the full API know that, and fetch one.
Failure EndOfOpenCall(const GuardedCall& call, const Failure& why) {
  if (why.answer != &AnswerFor(Trouble::kNotAuthenticated) || call.caller->is_revoked() ||
      !call.rule->action.starts_with("/holdfast.basic.")) {
    return why;
  }
  return FailureOf(absl::UnavailableError(why.message + " Call again with current credentials."));
}

}  // namespace

bool WasEndedByGuard(const rpc::Call& call) {
  const GuardedCall* const state = GuardedCall::Of(call);
  return state != nullptr && state->was_ended;
}

bool WasRevoked(const rpc::Call& call) {
  const GuardedCall* const state = GuardedCall::Of(call);
  return state != nullptr && state->caller->is_revoked();
}

grpc::Status CallGuard::OnCall(rpc::Call* call) {
  const std::optional<Failure> failure =
      call->method().audience == rpc::Audience::kNodes ? CheckNode(*call) : CheckClient(call);
  return failure ? failure->ToGrpc() : grpc::Status::OK;
}

// A peer stream carries arbitrary commands, so it would be a way around every permission.
std::optional<Failure> CallGuard::CheckNode(const rpc::Call& call) const {
  const rpc::Connection& connection = call.connection();
  if (gatekeeper_->is_required() ? connection.node_id != 0 : connection.may_be_node)
    return std::nullopt;
  return gatekeeper_->Refuse(
      RecordOfCall(call, Caller::Anonymous()),
      Refusal(Trouble::kNotPermitted,
              "This method needs the TLS certificate of a node of this cluster."));
}

void CallGuard::NoteAnonymous(const rpc::Call* call) {
  if (!call->method().is_stream()) return;
  absl::MutexLock lock(&mutex_);
  anonymous_streams_[call] = gatekeeper_->anonymous().OpenStream();
}

std::optional<Failure> CallGuard::CheckClient(rpc::Call* call) {
  rpc::Connection& connection = call->connection();
  const std::string_view secret = BearerOf(call->Metadata("authorization"));
  if (secret.empty() && connection.certificate_names.empty() && !gatekeeper_->is_required()) {
    if (call->method().audience == rpc::Audience::kProbes) return std::nullopt;
    gatekeeper_->anonymous().Count(connection.peer, call->method().path);
    NoteAnonymous(call);
    return std::nullopt;
  }
  const Rule* const rule = FindRule(call->method().path);
  if (rule == nullptr) {
    return gatekeeper_->Refuse(
        RecordOfCall(*call, Caller::Anonymous()),
        Refusal(Trouble::kNotPermitted, "No permission covers this method."));
  }
  if (rule->Has(kPublic)) return std::nullopt;
  auto login = std::static_pointer_cast<const Login>(connection.guard_state);
  if (login == nullptr || !SecretsAreEqual(login->secret, secret) || login->Lapse()) {
    connection.guard_state = nullptr;  // frees its place in the connection limit
    const Credentials credentials = {
        .peer = connection.peer,
        .secret = secret,
        .certificate_names = connection.certificate_names,
        .certificate_expires_seconds = connection.certificate_expires_seconds};
    if (auto failure = gatekeeper_->LogIn(credentials, rule->action, &login)) return failure;
    if (login == nullptr) {
      NoteAnonymous(call);
      return std::nullopt;
    }
    connection.guard_state = std::const_pointer_cast<Login>(login);
  }
  return Confine(call, *rule, login);
}

std::optional<Failure> CallGuard::Confine(rpc::Call* call, const Rule& rule,
                                          const std::shared_ptr<const Login>& login) const {
  const Caller& caller = *login->caller;
  // A unary call is checked with its request. A stream's handler runs before any message.
  const bool is_stream = call->method().is_stream();
  if (is_stream) {
    if (auto failure = gatekeeper_->Admit(*login, rule, {}, 0)) return failure;
  }
  auto state = std::make_shared<GuardedCall>(
      &rule, ConfinedEngine::Options{.engine = engine_,
                                     .audit = gatekeeper_->audit(),
                                     .login = login,
                                     .action = rule.action,
                                     .scope = caller.permissions().ScopeOf(
                                         rule.permission.value_or(Permission::kInspect)),
                                     .is_work_stream = rule.Has(kWorkStream)});
  if (rule.Has(kWorkStream)) {
    if (const auto excess = caller.usage().TakeWaiter(caller.limits(), &state->waiter)) {
      return gatekeeper_->Refuse(RecordOfCall(*call, caller), caller.Exceeded(*excess));
    }
  }
  if (is_stream || rule.Has(kMayWait)) {
    state->watch = gatekeeper_->WatchLogin(login, rule.action,
                                           [call, guarded = state.get()](const Failure& why) {
                                             guarded->was_ended = true;
                                             call->Abort(EndOfOpenCall(*guarded, why).ToGrpc());
                                           });
  }
  call->set_guard_state(std::shared_ptr<CallAccess>(std::move(state)));
  return std::nullopt;
}

grpc::Status CallGuard::OnMessage(rpc::Call* call, const rpc::Message& message, size_t size_bytes) {
  GuardedCall* const state = GuardedCall::Of(*call);
  if (state == nullptr) return grpc::Status::OK;
  const Rule rule = RuleOfRequest(*state->rule, message);
  const QueueNames queues = QueuesIn(message, rule.queue_field);
  std::optional<Failure> failure =
      gatekeeper_->Admit(*state->login, rule, {queues.data(), queues.size()}, size_bytes);
  // Only the rules by key have this trait, and their handlers reject a request that also has ids.
  if (rule.Has(kOrEnqueue) && !queues.empty() &&
      state->caller->May(Permission::kEnqueue, queues.front())) {
    state->confined.set_scope(state->caller->permissions().ScopeOf(Permission::kEnqueue));
    if (rule.permission == Permission::kManage &&
        !state->caller->May(Permission::kManage, queues.front())) {
      state->confined.ConfineToOwnWorkflows();
    }
  }
  if (!failure && state->rule->permission == Permission::kEnqueue) {
    const QueueNames targets = BatchTargetsIn(message);
    state->confined.set_batch_follow_ups(targets.size());
    for (const std::string_view target : targets) {
      if (!failure) failure = CheckTarget(*call, target);
    }
  }
  state->was_refused = failure.has_value();
  return failure ? failure->ToGrpc() : grpc::Status::OK;
}

std::optional<Failure> CallGuard::CheckTarget(const rpc::Call& call, std::string_view queue) const {
  const Caller& caller = CallerOf(&call);
  const std::optional<Failure> failure = caller.CheckTarget(queue);
  if (!failure) return std::nullopt;
  AuditRecord record = RecordOfCall(call, caller);
  record.queue = queue.substr(0, kAuditedQueueBytesMax);
  return gatekeeper_->Refuse(std::move(record), *failure);
}

void CallGuard::OnEnd(rpc::Call* call, const rpc::Message* request, const grpc::Status& status) {
  GuardedCall* const state = GuardedCall::Of(*call);
  if (state == nullptr && call->method().is_stream()) {
    absl::MutexLock lock(&mutex_);
    anonymous_streams_.erase(call);
  }
  AuditLog& audit = *gatekeeper_->audit();
  if (state != nullptr) {
    state->watch.reset();
    state->waiter.reset();
    if (state->was_refused) return;
  } else if (!audit.has_file() && call->method().audience != rpc::Audience::kOperators) {
    return;
  }
  const Rule* const rule = state != nullptr ? state->rule : FindRule(call->method().path);
  if (request == nullptr || rule == nullptr) return;
  if (state == nullptr && !audit.has_file() && !rule->Has(kTokens)) return;
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  const bool handler_refused =
      code == absl::StatusCode::kPermissionDenied || code == absl::StatusCode::kUnauthenticated;
  const bool is_audited =
      rule->IsAudited() || (rule->Has(kShowsSecrets) && AsksForSecrets(*request));
  if (!handler_refused && !is_audited) return;
  AuditRecord record = RecordOfCall(*call, CallerOf(call));
  const QueueNames queues = QueuesIn(*request, RuleOfRequest(*rule, *request).queue_field);
  if (!queues.empty()) record.queue = queues.front().substr(0, kAuditedQueueBytesMax);
  record.detail = ArgumentsOf(*request);
  record.result = absl::StatusCodeToString(code);
  if (handler_refused) return audit.RecordRefusal(std::move(record));
  audit.RecordAction(std::move(record));
}

}  // namespace holdfast::auth
