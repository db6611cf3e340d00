// HTTP requests and responses, as handlers see them.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_HTTP_HTTP_MESSAGE_H_
#define HOLDFAST_SERVER_FRONTEND_HTTP_HTTP_MESSAGE_H_

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

struct HttpRequest {
  std::string method;
  std::string path;          // as sent, without the query
  std::string query;         // as sent, without the "?"
  std::string host;          // in lower case, with the port if one was sent
  std::string content_type;  // in lower case, without parameters
  std::string body;
  bool keep_alive = false;

  bool is_read() const { return method == "GET" || method == "HEAD"; }
  bool operator==(const HttpRequest&) const = default;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body = {};
  // Further header lines, such as "Allow: GET". REQUIRES: no text of users.
  std::vector<std::string> headers = {};
};

// Sends the response. Call it once, from any thread. It does nothing if the client has gone.
using HttpRespond = std::function<void(HttpResponse)>;
// Called if the client hangs up before the response. May be empty.
using HttpCancel = std::function<void()>;
// Runs on the server's loop, and must not block.
using HttpHandler = std::function<HttpCancel(HttpRequest, HttpRespond)>;

// An error of the HTTP layer, in the form of the API's errors: a google.rpc.Status as JSON.
// `message` may contain any bytes.
HttpResponse HttpError(int status, std::string_view message);
// 405. `allowed`: the methods, separated by commas.
HttpResponse WrongHttpMethod(const std::string& allowed);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_HTTP_HTTP_MESSAGE_H_
