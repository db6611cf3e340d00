// IronMQ's REST API, version 3. See docs/ironmq.md.
//
// A request becomes commands and queries of the engine. Post, reserve and delete take one command
// each, unless the queue is missing or empty.
//
// Thread-safety: the handler is thread-safe, and never blocks.
// Ownership: the parts in the options outlive the handler, and that outlives the engine's answers.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_IRON_API_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_IRON_API_H_

#include <cstddef>
#include <functional>
#include <string_view>

#include "server/engine/engine.h"
#include "server/net/http/http_message.h"

namespace holdfast {
class WorkerRegistry;
namespace auth {
class Gatekeeper;
}  // namespace auth
}  // namespace holdfast

namespace holdfast::iron {

inline constexpr char kPathPrefix[] = "/3/";
// These get an error that the clients of those versions can read.
inline constexpr const char* kOldPathPrefixes[] = {"/1/", "/2/"};

struct ApiOptions {
  Engine* engine = nullptr;
  auth::Gatekeeper* gatekeeper = nullptr;  // nullptr: every caller is anonymous
  size_t body_bytes_max = 1 << 20;         // of one message
  // These are required. The first says whether the request's Host is a name of this node.
  std::function<bool(const HttpRequest&)> is_own_host = nullptr;
  std::function<bool()> is_draining = nullptr;
  std::function<size_t()> count_replicas = nullptr;
  WorkerRegistry* workers = nullptr;  // nullptr: polls are not noted
};

// Serves the paths that begin with one of these prefixes.
HttpHandler ApiHandler(ApiOptions options);
// An error of the HTTP layer, in the form that IronMQ's clients read.
HttpResponse ErrorReply(int status, std::string_view message);

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_IRON_API_H_
