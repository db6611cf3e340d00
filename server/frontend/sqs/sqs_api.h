// The API of Amazon SQS, in both of its protocols. See docs/sqs.md.
//
// The handler checks a request's signature, parses it, admits it, and runs its action.
//
// Thread-safety: the handler is thread-safe, and never blocks.
// Ownership: the parts in the options outlive the handler, and that outlives the engine's answers.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_SQS_API_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_SQS_API_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/net/http/http_message.h"
#include "server/net/http/text_converter.h"

namespace holdfast {
class MoveTasks;
class WorkerRegistry;
namespace auth {
class Gatekeeper;
}  // namespace auth
}  // namespace holdfast

namespace holdfast::sqs {

// Room for 1 MiB of messages in which JSON escapes every byte as \u00XX, and for a batch's names.
inline constexpr size_t kRequestBytesMax = (6 << 20) + (256 << 10);

struct ApiOptions {
  Engine* engine = nullptr;
  auth::Gatekeeper* gatekeeper = nullptr;  // nullptr: every caller is anonymous
  size_t body_bytes_max = 1 << 20;         // of one job
  size_t pending_bytes_max = TextConverter::kPendingBytesMax;
  std::string cluster_id = {};
  std::string public_url = {};  // SCHEME://HOST[:PORT]. Empty: as the request says
  std::string region = "us-east-1";
  std::string account = "000000000000";
  bool stores_unenforced = false;   // see unenforced_attributes.h
  int64_t delay_seconds_max = 900;  // of DelaySeconds
  // Whether the request's Host is a name of this node.
  std::function<bool(const HttpRequest&)> is_own_host = [](const HttpRequest&) { return true; };
  std::function<bool()> is_draining = [] { return false; };
  MoveTasks* move_tasks = nullptr;
  WorkerRegistry* workers = nullptr;  // nullptr: polls are not noted
};

// Serves every path.
HttpHandler ApiHandler(ApiOptions options);
// Words the errors of the HTTP layer in the protocol of this request, which may be incomplete.
HttpErrorForm ErrorFormOf(const HttpRequest& request);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_SQS_API_H_
