// Serves the files of the web console, which are compiled into the binary.
//
// The files contain no data, so they need no login. The page reads everything from the JSON API.
// Thread-safety: no state.

#ifndef HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_H_
#define HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_H_

#include "server/net/http/http_message.h"

namespace holdfast {

// Answers "/" with the page and "/console/..." with its files. Errors: 404 for any other path, and
// 405 for methods other than GET and HEAD.
HttpResponse ServeConsole(const HttpRequest& request);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_H_
