#include "server/frontend/iron/call.h"

#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "rpc/connection.h"
#include "server/api/outcome_table.h"
#include "server/auth/audit_log.h"
#include "server/auth/secret.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/reply.h"

namespace holdfast::iron {
namespace {

// Not from HttpRequest::authorization, which may be the console's cookie.
std::string TokenOf(const HttpRequest& request) {
  constexpr std::string_view kScheme = "OAuth ";
  const std::string_view header = request.Header("Authorization");
  std::string token(EqualsInAnyCase(header.substr(0, kScheme.size()), kScheme)
                        ? header.substr(kScheme.size())
                        : auth::BearerOf(header));
  if (token.empty()) token = QueryParameter(request.query, "oauth");
  absl::StripAsciiWhitespace(&token);
  return token;
}

}  // namespace

Call::Call(const Environment* environment, Target target, HttpRequest request, HttpRespond respond)
    : environment_(environment),
      target_(std::move(target)),
      request_(std::move(request)),
      respond_(std::move(respond)),
      client_(reinterpret_cast<uintptr_t>(request_.connection.get())) {}

void Call::ForgetRequest() {
  // An assignment would leave the strings their buffers.
  const HttpRequest forgotten = std::move(request_);
  request_ = {};
  request_.connection = forgotten.connection;
}

const auth::Caller& Call::caller() const {
  return login_ == nullptr ? auth::Caller::Anonymous() : *login_->caller;
}

// The connection keeps its login, so that it counts once towards the identity's limit.
bool Call::LogIn(std::string_view action) {
  const auth::Gatekeeper* const gatekeeper = environment_->options.gatekeeper;
  if (gatekeeper == nullptr) return true;
  rpc::Connection& connection = *request_.connection;
  const std::string token = TokenOf(request_);
  login_ = std::static_pointer_cast<const auth::Login>(connection.guard_state);
  if (login_ != nullptr && auth::SecretsAreEqual(login_->secret, token) && !login_->Lapse()) {
    return true;
  }
  login_ = nullptr;
  connection.guard_state = nullptr;
  const auth::Credentials credentials = {
      .peer = connection.peer,
      .secret = token,
      .certificate_names = connection.certificate_names,
      .certificate_expires_seconds = connection.certificate_expires_seconds};
  if (const auto failure = gatekeeper->LogIn(credentials, action, &login_)) return Refuse(*failure);
  connection.guard_state = std::const_pointer_cast<auth::Login>(login_);
  return true;
}

bool Call::Admit(const auth::Rule& rule) {
  action_ = rule.action;
  if (rule.IsAudited()) Audit("");
  if (login_ == nullptr) return true;
  const auth::Gatekeeper& gatekeeper = *environment_->options.gatekeeper;
  const std::string_view name = queue();
  const std::span<const std::string_view> queues(&name, name.empty() ? 0 : 1);
  if (const auto failure = gatekeeper.Admit(*login_, rule, queues, request_.body.size())) {
    return Refuse(*failure);
  }
  confined_.emplace(auth::ConfinedEngine::Options{.engine = environment_->options.engine,
                                                  .audit = gatekeeper.audit(),
                                                  .login = login_,
                                                  .action = rule.action,
                                                  .scope = name.empty() ? "," : name});
  return true;
}

auth::Gatekeeper::Watch Call::WatchLogin(std::string_view action,
                                         std::function<void(const Failure&)> end) const {
  if (login_ == nullptr) return nullptr;
  return environment_->options.gatekeeper->WatchLogin(login_, action, std::move(end));
}

void Call::Audit(std::string detail) { audit_detail_ = std::move(detail); }

Engine* Call::engine() { return confined_ ? &*confined_ : environment_->options.engine; }

void Call::Execute(CommandBody body, ExecuteDone done) {
  engine()->Execute({.request = {}, .body = std::move(body), .scope = queue()}, std::move(done),
                    client_);
}

void Call::WithQueue(absl::AnyInvocable<void(const QueueRecord&, const QueueResult&) &&> then) {
  engine()->Ask(QueueQuery{.queue = queue()},
                [self = shared_from_this(), then = std::move(then)](QueueResult result) mutable {
                  if (!result.status.ok()) return self->Fail(result.status);
                  if (result.queues.empty()) {
                    return self->Fail(FailureOf(OutcomeCode::kQueueNotFound));
                  }
                  std::move(then)(result.queues.front(), result);
                });
}

void Call::Reply(HttpResponse response) {
  Record(nullptr);
  respond_(std::move(response));
}

void Call::Confirm(std::string_view text) { Reply(TextReply(200, text)); }

void Call::Fail(const Failure& failure) {
  Record(&failure);
  if (failure.answer != &AnswerFor(OutcomeCode::kJobNotFound)) {
    return respond_(FailureReply(failure));
  }
  engine()->Ask(QueueQuery{.queue = queue()}, [self = shared_from_this()](QueueResult result) {
    const bool has_no_queue = result.status.ok() && result.queues.empty();
    self->Refuse(FailureOf(has_no_queue ? OutcomeCode::kQueueNotFound : OutcomeCode::kJobNotFound));
  });
}

bool Call::Refuse(const Failure& failure) {
  respond_(FailureReply(failure));
  return false;
}

void Call::Record(const Failure* failure) const {
  const bool is_refusal =
      failure != nullptr && failure->answer == &AnswerFor(Trouble::kNotPermitted);
  const auth::Gatekeeper* const gatekeeper = environment_->options.gatekeeper;
  if (gatekeeper == nullptr || (!is_refusal && !audit_detail_)) return;
  if (!is_refusal && login_ == nullptr && !gatekeeper->audit()->has_file()) return;
  auth::AuditRecord record = {.identity = caller().name(),
                              .peer = request_.connection->peer,
                              .action = std::string(action_),
                              .queue = queue(),
                              .detail = audit_detail_.value_or(""),
                              .result = "OK"};
  if (failure != nullptr) record.result = failure->answer->reason;
  if (!is_refusal) return gatekeeper->audit()->RecordAction(std::move(record));
  gatekeeper->Refuse(std::move(record), *failure);
}

}  // namespace holdfast::iron
