#include "tests/cluster/chaos/worker_tokens.h"

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "proto/holdfast/auth/v1/auth.grpc.pb.h"
#include "tests/cluster/chaos/feature_checkers.h"

namespace holdfast::testing {
namespace {

using TokensStub = auth::v1::Tokens::Stub;

constexpr int kTokenNamesTriedMax = 5;

absl::StatusOr<std::string> CreateSecret(PatientClient* client, const std::string& name,
                                         const char* permission) {
  auth::v1::CreateTokenRequest request;
  request.set_name(name);
  request.add_allow(permission);
  ASSIGN_OR_RETURN(const auto created, client->Call(&TokensStub::CreateToken, request));
  return created.secret();
}

}  // namespace

absl::Status WorkerTokens::Start(const std::vector<std::string>& addresses) {
  PatientClient anonymous(addresses, &stop_);
  ASSIGN_OR_RETURN(const std::string secret, CreateSecret(&anonymous, "admin", "admin"));
  admin_ = std::make_unique<PatientClient>(addresses, &stop_, secret);
  return CreateNext();
}

std::shared_ptr<const WorkerTokens::Token> WorkerTokens::Current() const {
  const absl::MutexLock lock(&mutex_);
  return current_;
}

absl::Status WorkerTokens::CreateNext() {
  for (int tries = 1;; ++tries) {
    const std::string name = absl::StrCat("worker-", ++names_used_);
    const absl::StatusOr<std::string> secret = CreateSecret(admin_.get(), name, "work:*");
    // The secret was in an answer that got lost.
    if (absl::IsAlreadyExists(secret.status()) && tries < kTokenNamesTriedMax) continue;
    RETURN_IF_ERROR(secret.status());
    const absl::MutexLock lock(&mutex_);
    current_ = std::make_shared<const Token>(Token{.name = name, .secret = *secret});
    return absl::OkStatus();
  }
}

absl::Status WorkerTokens::Rotate() {
  const std::weak_ptr<const Token> old = Current();
  auth::v1::RevokeTokenRequest request;
  request.set_name(Current()->name);
  RETURN_IF_ERROR(CreateNext());
  absl::Status status = admin_->Call(&TokensStub::RevokeToken, request).status();
  // NOT_FOUND: an earlier try has revoked it.
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  log_.Record([&](Observations& seen) { seen.revoked_micros[request.name()] = NowMicros(); });
  const absl::Time deadline = absl::Now() + kRevocationWithin + absl::Seconds(2);
  while (!old.expired() && absl::Now() < deadline) {
    if (stop_.WaitFor(absl::Milliseconds(20))) break;
  }
  return absl::OkStatus();
}

}  // namespace holdfast::testing
