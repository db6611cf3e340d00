#include "server/auth/caller.h"

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

std::string ShownQueueName(std::string_view queue) {
  return Printable(WithoutSecrets(std::string(queue.substr(0, kQueueNameBytesMax))));
}

Failure LackOfPermission(const Caller& caller, Permission permission, std::string_view queue) {
  return Refusal(Trouble::kNotPermitted,
                 absl::StrCat("'", caller.name(), "' lacks the permission ", NameOf(permission),
                              ":", ShownQueueName(queue), "."));
}

}  // namespace

const Caller& Caller::Anonymous() {
  static const Caller* const anonymous =
      new Caller({.name = "", .permissions = Permissions::Admin()});
  return *anonymous;
}

std::optional<Failure> Caller::Check(Permission permission, std::string_view queue) const {
  if (May(permission, queue)) return std::nullopt;
  if (Knows(queue)) return LackOfPermission(*this, permission, queue);
  return Failure{.answer = &AnswerFor(OutcomeCode::kQueueNotFound),
                 .message = absl::StrCat("There is no queue '", ShownQueueName(queue),
                                         "' within the permissions of '", name(), "'.")};
}

std::optional<Failure> Caller::CheckTarget(std::string_view queue) const {
  if (May(Permission::kEnqueue, queue)) return std::nullopt;
  return LackOfPermission(*this, Permission::kEnqueue, queue);
}

std::optional<Failure> Caller::CheckAny(Permission permission) const {
  if (permissions().MayAny(permission)) return std::nullopt;
  return Refusal(Trouble::kNotPermitted,
                 absl::StrCat("'", name(), "' lacks the permission ", NameOf(permission), "."));
}

Failure Caller::Exceeded(const Excess& excess) const {
  return {.answer = &AnswerFor(Trouble::kIdentityLimit),
          .message = absl::StrCat("'", name(), "' is limited to ", excess.limit, " ", excess.unit,
                                  "; nothing was done."),
          .retry_after = excess.retry_after};
}

const Caller& CallerOf(const rpc::Call* call) {
  const auto* const access = static_cast<const CallAccess*>(call->guard_state().get());
  return access == nullptr ? Caller::Anonymous() : *access->caller;
}

std::shared_ptr<Engine> EngineOf(const rpc::Call* call, Engine* unconfined) {
  const auto* const access = static_cast<const CallAccess*>(call->guard_state().get());
  return {call->guard_state(), access == nullptr ? unconfined : access->engine};
}

}  // namespace holdfast::auth
