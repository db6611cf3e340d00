// HTTP requests and responses, as handlers see them.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_NET_HTTP_HTTP_MESSAGE_H_
#define HOLDFAST_SERVER_NET_HTTP_HTTP_MESSAGE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

class Executor;
namespace rpc {
struct Connection;
}  // namespace rpc

struct HttpHeader {
  std::string name;   // as sent
  std::string value;  // without the blanks around it

  bool operator==(const HttpHeader&) const = default;
};

struct HttpRequest {
  std::string method;
  std::string path;          // as sent, without the query
  std::string query;         // as sent, without the "?"
  std::string host;          // in lower case, with the port if one was sent
  std::string content_type;  // in lower case, without parameters
  std::string body;
  bool keep_alive = false;
  // The Authorization header. Without one, the console's login cookie in the same form.
  std::string authorization = {};
  // It has the header X-Holdfast-Console, which a browser lets only this node's pages send.
  bool is_from_console = false;
  bool is_from_https_page = false;  // by its Origin, or a proxy's X-Forwarded-Proto
  std::shared_ptr<rpc::Connection> connection = nullptr;  // set by the server
  std::vector<HttpHeader> headers = {};                   // all of them, in order
  Executor* loop = nullptr;                               // of the connection; set by the server

  // The value of the first header with this name, in any case. Empty if there is none.
  std::string_view Header(std::string_view name) const;
  bool is_read() const { return method == "GET" || method == "HEAD"; }
  bool operator==(const HttpRequest&) const = default;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body = {};
  // Further header lines, such as "Allow: GET". REQUIRES: no text of users.
  std::vector<std::string> headers = {};
  // If set, it is called if the server knows that the client did not get the response: the client
  // hung up or closed its sending half, there was no room, or the server stopped. It runs in a task
  // of its own on the connection's loop. Once the response is sent, that loop destroys it uncalled.
  std::function<void()> undelivered = nullptr;
};

// Sends the response. Call it once, from any thread. If the client has gone, it only calls
// `undelivered`.
using HttpRespond = std::function<void(HttpResponse)>;
// Called if the client hangs up before the response. May be empty.
using HttpCancel = std::function<void()>;
// Runs on the connection's loop, which also serves Raft. It must not block, and should leave work
// of more than a millisecond to another thread.
using HttpHandler = std::function<HttpCancel(HttpRequest, HttpRespond)>;

// Words an error of the HTTP layer, such as 413, for the clients of one API.
using HttpErrorForm = HttpResponse (*)(int status, std::string_view message);

// An error of the HTTP layer, in the form of the API's errors: a google.rpc.Status as JSON.
// `message` may contain any bytes.
HttpResponse HttpError(int status, std::string_view message);
// 405. `allowed`: the methods, separated by commas.
HttpResponse WrongHttpMethod(const std::string& allowed);

// The value of the header Date, such as "Sun, 06 Nov 1994 08:49:37 GMT". The thread's next call
// overwrites it.
const std::string& HttpDateNow();

// The path under which a proxy serves this node, from X-Forwarded-Prefix: "/queues", or "" at the
// root. nullopt if the header is not a path that a cookie can have.
std::optional<std::string> ForwardedPrefix(const HttpRequest& request);

// Browsers share cookies between the ports of a host, and send those of a path to all paths below
// it. So the name depends on the port and the prefix.
std::string LoginCookieName(const HttpRequest& request);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_MESSAGE_H_
