#include "server/frontend/json/http_auth.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "rpc/connection.h"
#include "server/auth/gatekeeper.h"
#include "server/frontend/json/json_mapping.h"

namespace holdfast {
namespace {

// Browsers drop larger cookies.
constexpr size_t kCookieTokenBytesMax = 4000;
constexpr int kCookieSeconds = 12 * 60 * 60;

auth::Credentials HttpCredentials(const HttpRequest& request) {
  const rpc::Connection& connection = *request.connection;
  return {.peer = connection.peer,
          .secret = auth::BearerOf(request.authorization),
          .certificate_names = connection.certificate_names,
          .certificate_expires_seconds = connection.certificate_expires_seconds};
}

// `login`: nullptr if there is none.
HttpResponse SessionResponse(const auth::Gatekeeper& gatekeeper, const auth::Login* login) {
  const auth::Caller& caller = login != nullptr ? *login->caller : auth::Caller::Anonymous();
  const bool is_locked_out = login == nullptr && gatekeeper.is_required();
  const nlohmann::json session = {
      {"required", gatekeeper.is_required()},
      {"authenticated", login != nullptr},
      {"name", caller.name()},
      {"allow", is_locked_out ? std::vector<std::string>() : caller.permissions().entries()}};
  return {.content_type = "application/json", .body = session.dump() + "\n"};
}

// An empty token deletes the cookie.
HttpResponse WithLoginCookie(HttpResponse response, const HttpRequest& request,
                             const std::string& token) {
  const std::optional<std::string> prefix = ForwardedPrefix(request);
  if (!prefix.has_value()) {
    return HttpError(400,
                     "The proxy's X-Forwarded-Prefix must be one path of at most 200 bytes, as in "
                     "a URL: /queues.");
  }
  response.headers.push_back(
      absl::StrCat("Set-Cookie: ", LoginCookieName(request), "=", token, "; Path=", *prefix,
                   "/; HttpOnly; SameSite=Strict; Max-Age=", token.empty() ? 0 : kCookieSeconds,
                   request.connection->tls || request.is_from_https_page ? "; Secure" : ""));
  return response;
}

HttpResponse ServeSession(const auth::Gatekeeper& gatekeeper, const HttpRequest& request) {
  const auth::Credentials credentials = HttpCredentials(request);
  // Opening the login page is not a refusal.
  if (credentials.secret.empty() && credentials.certificate_names.empty())
    return SessionResponse(gatekeeper, nullptr);
  std::shared_ptr<const auth::Login> login;
  const std::optional<Failure> failure = gatekeeper.LogIn(credentials, request.path, &login);
  if (!failure) return SessionResponse(gatekeeper, login.get());
  if (failure->answer != &AnswerFor(Trouble::kNotAuthenticated)) return ApiError(failure->ToGrpc());
  return WithLoginCookie(SessionResponse(gatekeeper, nullptr), request, "");
}

HttpResponse ServeLogin(const auth::Gatekeeper& gatekeeper, const HttpRequest& request) {
  if (request.body.size() > kCookieTokenBytesMax) {
    return HttpError(
        413, absl::StrCat("A cookie holds a token of at most ", kCookieTokenBytesMax, " bytes."));
  }
  const nlohmann::json body =
      nlohmann::json::parse(request.body, nullptr, /*allow_exceptions=*/false);
  if (!body.contains("token") || !body["token"].is_string())
    return HttpError(400, R"(The body must be {"token": "TOKEN"}.)");
  std::string token = body["token"].get<std::string>();
  absl::StripAsciiWhitespace(&token);
  std::shared_ptr<const auth::Login> login;
  if (const auto failure = gatekeeper.LogIn({.peer = request.connection->peer, .secret = token},
                                            request.path, &login)) {
    return ApiError(failure->ToGrpc());
  }
  const auto fits_cookie = [](char c) { return c > ' ' && c <= '~' && c != ';'; };
  if (login == nullptr || !std::all_of(token.begin(), token.end(), fits_cookie)) {
    return ApiError(auth::Refusal(Trouble::kNotAuthenticated, "The token is unknown.").ToGrpc());
  }
  gatekeeper.audit()->RecordAction({.identity = login->caller->name(),
                                    .peer = login->peer,
                                    .action = request.path,
                                    .result = "OK"});
  return WithLoginCookie(SessionResponse(gatekeeper, login.get()), request, token);
}

HttpResponse ServeLoginPath(const auth::Gatekeeper& gatekeeper, const HttpRequest& request) {
  if (request.path == "/auth/session")
    return request.is_read() ? ServeSession(gatekeeper, request) : WrongHttpMethod("GET, HEAD");
  if (request.path != "/auth/login" && request.path != "/auth/logout")
    return HttpError(404, "There is no such path.");
  if (request.method != "POST") return WrongHttpMethod("POST");
  if (!request.is_from_console)
    return HttpError(403,
                     "This path needs the header X-Holdfast-Console, from a page of this node.");
  if (request.path == "/auth/login") return ServeLogin(gatekeeper, request);
  return WithLoginCookie(SessionResponse(gatekeeper, nullptr), request, "");
}

std::optional<Failure> CheckHttpPath(const auth::Gatekeeper& gatekeeper,
                                     const HttpRequest& request) {
  const auth::Rule* const rule = auth::FindRule(request.path);
  if (rule == nullptr)
    return auth::Refusal(Trouble::kNotPermitted, "No permission covers this path.");
  std::shared_ptr<const auth::Login> login;
  if (auto failure = gatekeeper.LogIn(HttpCredentials(request), rule->action, &login))
    return failure;
  return login == nullptr ? std::nullopt : gatekeeper.Admit(*login, *rule, {}, request.body.size());
}

}  // namespace

HttpHandler LoginHandler(const auth::Gatekeeper* gatekeeper) {
  return [gatekeeper](const HttpRequest& request, const HttpRespond& respond) {
    respond(ServeLoginPath(*gatekeeper, request));
    return HttpCancel();
  };
}

HttpHandler GuardedHandler(const auth::Gatekeeper* gatekeeper, HttpHandler handler) {
  return [gatekeeper, handler = std::move(handler)](HttpRequest request, HttpRespond respond) {
    const std::optional<Failure> failure = CheckHttpPath(*gatekeeper, request);
    if (!failure) return handler(std::move(request), std::move(respond));
    respond(ApiError(failure->ToGrpc()));
    return HttpCancel();
  };
}

}  // namespace holdfast
