#include "server/frontend/console/console.h"

#include <string>

#include "server/frontend/console/console_files.h"
#include "server/net/http/http_message.h"

namespace holdfast {
namespace {

// With Trusted Types required and no policy allowed, the browser refuses to parse any string as
// markup. A mistake in the page therefore cannot turn a job's text into elements.
constexpr const char* kConsoleSecurityPolicy =
    "Content-Security-Policy: default-src 'self'; object-src 'none'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "
    "trusted-types 'none'";

}  // namespace

HttpResponse ServeConsole(const HttpRequest& request) {
  for (const ConsoleFile& file : ConsoleFiles()) {
    if (file.path != request.path) continue;
    if (!request.is_read()) return WrongHttpMethod("GET, HEAD");
    return {.content_type = std::string(file.content_type),
            .body = std::string(file.bytes),
            .headers = {kConsoleSecurityPolicy, "Referrer-Policy: same-origin"}};
  }
  return HttpError(404,
                   "There is no such path. The console is at /. Other paths: /metrics /healthz "
                   "/readyz /v1/");
}

}  // namespace holdfast
