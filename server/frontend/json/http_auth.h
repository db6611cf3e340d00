// Authentication of the HTTP paths that are not API methods, and the console's login.
//
// Thread-safety: the handlers are thread-safe. Ownership: the gatekeeper outlives them.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_HTTP_AUTH_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_HTTP_AUTH_H_

#include "server/net/http/http_message.h"

namespace holdfast {

namespace auth {
class Gatekeeper;
}  // namespace auth

inline constexpr char kLoginPathPrefix[] = "/auth/";

// Serves /auth/login, /auth/logout and /auth/session.
HttpHandler LoginHandler(const auth::Gatekeeper* gatekeeper);

// Runs `handler` only for callers with the permission that server/auth/rules.cc gives for the path.
HttpHandler GuardedHandler(const auth::Gatekeeper* gatekeeper, HttpHandler handler);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_HTTP_AUTH_H_
