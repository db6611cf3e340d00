#include "server/auth/token_service.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/auth/calendar.h"
#include "server/auth/caller.h"
#include "server/auth/secret.h"
#include "server/auth/token_files.h"
#include "server/auth/token_subscriptions.h"

namespace holdfast::auth {
namespace {

constexpr size_t kTokenNameBytesMax = 64;
constexpr size_t kCertificateNameBytesMax = 255;
constexpr int64_t kTokenLifetimeSecondsMax = int64_t{100} * 365 * 86'400;
constexpr int kTokensPerPage = 500;

// The message leaves out the value, which may be a secret.
Violation CheckTokenName(const std::string& name) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.' ||
           c == '@';
  };
  if (!name.empty() && name.size() <= kTokenNameBytesMax &&
      std::all_of(name.begin(), name.end(), is_allowed))
    return nullptr;
  return MakeViolation("name", absl::StrCat("must be a token's name of 1 to ", kTokenNameBytesMax,
                                            " letters, digits and -_.@"));
}

void SetTokenTime(absl::Time time, google::protobuf::Timestamp* out) {
  const timespec parts = absl::ToTimespec(time);
  out->set_seconds(parts.tv_sec);
  out->set_nanos(static_cast<int32_t>(parts.tv_nsec));
}

Violation ReadTokenPermissions(const v1::CreateTokenRequest& request, const TokenStore& store,
                               const Caller& creator, v1::Token* token) {
  absl::StatusOr<Permissions> allowed =
      Permissions::Parse({request.allow().begin(), request.allow().end()});
  if (!allowed.ok()) return MakeViolation("allow", std::string(allowed.status().message()));
  // With a token file, the cluster has its admin token already.
  if (!store.has_had_tokens() && !creator.name().starts_with(TokenFiles::kNamePrefix)) {
    if (allowed->entries().empty()) allowed = Permissions::Admin();
    // Granting more than was asked for would put an admin token into some worker's hands.
    if (!allowed->MayAny(Permission::kAdmin)) {
      return MakeViolation(
          "allow", "must be admin for the first token: run 'holdfast token create admin' first");
    }
  }
  if (allowed->entries().empty())
    return MakeViolation("allow", "needs a permission, such as work:mail.*");
  for (const std::string& entry : allowed->entries()) token->add_allow(entry);
  return nullptr;
}

Violation ReadNewToken(const v1::CreateTokenRequest& request, const TokenStore& store,
                       const Caller& creator, v1::Token* token) {
  if (Violation wrong = CheckTokenName(request.name())) return wrong;
  const std::string& certificate = request.certificate_name();
  if (certificate.size() > kCertificateNameBytesMax || Printable(certificate) != certificate) {
    return MakeViolation("certificate_name",
                         absl::StrCat("must have at most ", kCertificateNameBytesMax,
                                      " bytes and no control characters"));
  }
  const absl::Time now = CalendarNow();
  if (request.has_lifetime()) {
    const absl::Duration lifetime =
        absl::Seconds(request.lifetime().seconds()) + absl::Nanoseconds(request.lifetime().nanos());
    if (lifetime < absl::Seconds(1) || lifetime > absl::Seconds(kTokenLifetimeSecondsMax)) {
      return MakeViolation("lifetime", "must be between 1 second and 100 years");
    }
    SetTokenTime(now + lifetime, token->mutable_expire_time());
  }
  SetTokenTime(now, token->mutable_create_time());
  token->set_name(request.name());
  token->set_certificate_name(certificate);
  *token->mutable_limits() = request.limits();
  token->DiscardUnknownFields();
  return ReadTokenPermissions(request, store, creator, token);
}

}  // namespace

// kOperators: an admin must be able to revoke the token that has used up a node's connections.
TokenService::TokenService(Engine* engine, TokenStore* store, Executor* loop,
                           std::function<int64_t()> spread_micros, const Gatekeeper* gatekeeper,
                           std::function<bool()> has_sqs_level)
    : Service("holdfast.auth.v1.Tokens", rpc::Audience::kOperators),
      engine_(engine),
      store_(store),
      loop_(loop),
      spread_micros_(std::move(spread_micros)),
      gatekeeper_(gatekeeper),
      has_sqs_level_(std::move(has_sqs_level)) {
  Serve("CreateToken", &TokenService::CreateToken);
  Serve("ListTokens", &TokenService::ListTokens);
  Serve("RevokeToken", &TokenService::RevokeToken);
  Serve("GetIdentity", &TokenService::GetIdentity);
}

void TokenService::AsAdmin(rpc::Call* call, std::function<void()> work) {
  loop_->Post([this, call, work = std::move(work)] {
    store_->Sync([this, call, work](const absl::Status& status) {
      if (!status.ok()) return call->Finish(FailureOf(status).ToGrpc());
      const Caller& caller = CallerOf(call);
      if (caller.is_revoked() || (caller.name().empty() && store_->has_had_tokens())) {
        return call->Finish(Refusal(Trouble::kNotAuthenticated,
                                    "Managing tokens requires an admin token. If it is lost, run "
                                    "the command on a node with --data-dir DIR.")
                                .ToGrpc());
      }
      work();
    });
  });
}

void TokenService::MakeRoom(rpc::Call* call, std::function<void()> retry) {
  const std::optional<std::string> expired = store_->FirstExpired();
  if (!expired.has_value()) {
    const FieldError full = {"name", absl::StrCat("exceeds the limit of ", TokenStore::kTokensMax,
                                                  " tokens: revoke some, or use JWTs")};
    return call->Finish(FailureOf(full).ToGrpc());
  }
  store_->Delete(
      *expired, [call, name = *expired, retry = std::move(retry)](const ExecuteResult& result) {
        // Another call has deleted it. Either way, each round leaves one expired token fewer.
        if (result.status.ok() && result.outcome.code == OutcomeCode::kRecordChanged)
          return retry();
        if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
        LogEvent(Severity::kInfo, "token_deleted",
                 absl::StrCat("deleted the expired token '", name, "' to make room for a new one"));
        retry();
      });
}

TokenStore::Written TokenService::FinishWhenSpread(rpc::Call* call, Trouble on_conflict,
                                                   std::function<void()> finish) {
  return [this, call, on_conflict, finish = std::move(finish)](const ExecuteResult& result) {
    if (result.status.ok() && result.outcome.code == OutcomeCode::kRecordChanged)
      return call->Finish(Refusal(on_conflict, "").ToGrpc());
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    // The change is committed, so the call succeeds even if this load fails.
    store_->Sync([this, finish](const absl::Status&) {
      loop_->RunAt(loop_->MonotonicMicros() + spread_micros_(), finish);
    });
  };
}

std::optional<Failure> TokenService::CheckSqsToken(const v1::Token& token,
                                                   const Caller& creator) const {
  const auto wrong = [](std::string why) { return FailureOf(FieldError{"sqs", std::move(why)}); };
  if (!token.certificate_name().empty()) return wrong("cannot be combined with a certificate");
  // An SQS key cannot manage tokens, and anonymous callers no longer could.
  if (!store_->has_had_tokens() && !creator.name().starts_with(TokenFiles::kNamePrefix)) {
    return wrong("is not for the first token: run 'holdfast token create admin' first");
  }
  if (has_sqs_level_ == nullptr || !has_sqs_level_()) return Refusal(Trouble::kNeedsUpgrade, "");
  if (gatekeeper_->settings().sqs_keys.empty()) return wrong("needs a node with --sqs-key-file");
  if (gatekeeper_->HasWrongSqsKeys()) return wrong(gatekeeper_->SqsKeyWarning());
  return std::nullopt;
}

std::optional<Failure> TokenService::GuardFirstToken(const rpc::Call* call) const {
  if (store_->has_had_tokens() || gatekeeper_->is_required() ||
      gatekeeper_->settings().is_mode_explicit) {
    return std::nullopt;
  }
  CallWarnings warnings(call, engine_->Info().level);
  warnings.Add(kWarnTokenProtectsNothing, "");
  return warnings.Rejection();
}

void TokenService::CreateToken(rpc::Call* call, const v1::CreateTokenRequest* request,
                               v1::CreateTokenResponse* response) {
  AsAdmin(call, [this, call, request, response] {
    if (const auto failure = GuardFirstToken(call)) return call->Finish(failure->ToGrpc());
    v1::StoredToken stored;
    if (const Violation wrong =
            ReadNewToken(*request, *store_, CallerOf(call), stored.mutable_token()))
      return call->Finish(FailureOf(*wrong).ToGrpc());
    if (request->sqs()) {
      if (const auto failure = CheckSqsToken(stored.token(), CallerOf(call)))
        return call->Finish(failure->ToGrpc());
      const SqsKeys& keys = gatekeeper_->settings().sqs_keys;
      const std::string id = SqsKeys::NewId();
      stored.mutable_token()->set_sqs_access_key_id(id);
      stored.mutable_token()->set_sqs_key_fingerprint(keys.fingerprint());
      response->set_sqs_secret_access_key(*keys.SecretOf(id, keys.fingerprint()));
    } else if (request->certificate_name().empty()) {
      response->set_secret(NewSecret());
      stored.set_digest(DigestOf(response->secret()));
    }
    if (store_->entries().size() >= TokenStore::kTokensMax) {
      return MakeRoom(call,
                      [this, call, request, response] { CreateToken(call, request, response); });
    }
    response->set_tokens_are_optional(!gatekeeper_->is_required());
    *response->mutable_token() = stored.token();
    store_->Create(stored, FinishWhenSpread(call, Trouble::kTokenExists,
                                            [call] { call->Finish(grpc::Status::OK); }));
  });
}

void TokenService::ListTokens(rpc::Call* call, const v1::ListTokensRequest* request,
                              v1::ListTokensResponse* response) {
  const auto list = [this, call, request, response](const absl::Status& status,
                                                    const TokenStore::Uses& uses) {
    if (!status.ok()) return call->Finish(FailureOf(status).ToGrpc());
    const auto& entries = store_->entries();
    auto next = entries.upper_bound(request->page_token());
    for (; next != entries.end() && response->tokens_size() < kTokensPerPage; ++next) {
      v1::Token* const token = response->add_tokens();
      *token = next->second.stored.token();
      token->set_name(next->first);
      // An earlier use belongs to a revoked token with the same name.
      if (const auto use = uses.find(next->first);
          use != uses.end() && use->second >= token->create_time().seconds()) {
        token->mutable_last_use_time()->set_seconds(use->second);
      }
    }
    if (next != entries.end()) response->set_next_page_token(response->tokens().rbegin()->name());
    call->Finish(grpc::Status::OK);
  };
  AsAdmin(call, [this, request, list] {
    store_->ReadUses(request->page_token().substr(0, kTokenNameBytesMax), list);
  });
}

void TokenService::RevokeToken(rpc::Call* call, const v1::RevokeTokenRequest* request,
                               v1::RevokeTokenResponse* response) {
  AsAdmin(call, [this, call, request, response] {
    if (const Violation wrong = CheckTokenName(request->name()))
      return call->Finish(FailureOf(*wrong).ToGrpc());
    if (!store_->entries().contains(request->name()))
      return call->Finish(Refusal(Trouble::kTokenNotFound, "").ToGrpc());
    const auto finish = [this, call, request, response] {
      FinishWithSubscriptions(engine_, request->name(), call, response);
    };
    store_->Delete(request->name(), FinishWhenSpread(call, Trouble::kTokenNotFound, finish));
  });
}

void TokenService::GetIdentity(rpc::Call* call, const v1::GetIdentityRequest* /*request*/,
                               v1::Identity* response) {
  const Caller& caller = CallerOf(call);
  response->set_name(caller.name());
  for (const std::string& entry : caller.permissions().entries()) response->add_allow(entry);
  v1::Limits* const limits = response->mutable_limits();
  limits->set_connections(caller.limits().connections);
  limits->set_calls_per_second(caller.limits().calls_per_second);
  limits->set_bytes_per_second(caller.limits().bytes_per_second);
  limits->set_stored_jobs(caller.limits().stored_jobs);
  limits->set_stored_bytes(caller.limits().stored_bytes);
  limits->set_waiting_workers(caller.limits().waiting_workers);
  call->Finish(grpc::Status::OK);
}

}  // namespace holdfast::auth
