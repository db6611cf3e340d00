// Runs libcurl's transfers on an event loop, and owns their sockets.
//
// libcurl expects level-triggered events, so the driver asks the kernel again after each step. A
// socket gets one step for each event and each turn, so a fast stream cannot hold up the others.
//
// While a request is still being written, the driver holds back the response. libcurl would stop
// writing at a response that closes the connection, even at a 200 whose sender then reads the body.
//
// Thread-safety: loop-bound. It blocks SIGPIPE in the loop's thread.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_DRIVER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_DRIVER_H_

#include <curl/curl.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/earliest_timer.h"
#include "server/net/event_loop.h"

namespace holdfast {

class CurlDriver {
 public:
  // The owner of an easy handle. Only the first two methods may stop transfers or end the client.
  class Client {
   public:
    // The driver has stopped the transfer.
    virtual void OnTransferEnd(CURLcode result) = 0;
    // A socket that libcurl is not using has input, or was closed by its peer.
    virtual void OnStrayInput() = 0;
    // libcurl waits only for room to write.
    virtual void OnOnlyWriting() = 0;
    virtual void OnSocketClosed(int fd) = 0;
    // Whether the next step may take a millisecond, as one of a TLS handshake does.
    virtual bool IsSlow() const = 0;

   protected:
    ~Client() = default;
  };

  explicit CurlDriver(EventLoop* loop);
  // REQUIRES: all transfers have stopped.
  ~CurlDriver();
  CurlDriver(const CurlDriver&) = delete;
  CurlDriver& operator=(const CurlDriver&) = delete;

  // The transfer begins after this call has returned.
  void Start(CURL* easy, Client* client);
  // Does not call OnTransferEnd.
  void Stop(CURL* easy);
  // Runs the transfer again after the current step, without an event. When an address has failed,
  // libcurl 7.88 prepares the next one but sets no timer to connect to it.
  void Nudge(CURL* easy) { nudged_.push_back(easy); }

  // Takes a socket that `client` has opened for libcurl, and closes it when libcurl asks.
  void Adopt(int fd, Client* client);
  // Calls OnSocketClosed if libcurl has closed the socket by itself. Version 7.88 does that to each
  // socket that it abandons while connecting, so the number may belong to another thread by now.
  void DropIfClosed(int fd);
  // Shuts the socket down, and stops calling its client.
  void Disown(int fd);
  // Reads what has arrived on the socket, within a bound. This may end any transfer.
  void CatchUp(int fd);

  // Neither sees what has arrived since the socket's last step or event.
  bool HasInput(int fd) const;
  bool IsBroken(int fd) const;

 private:
  class Socket;

  static int OnWanted(CURL* easy, curl_socket_t fd, int what, void* driver, void* unused);
  static int OnTimeout(CURLM* multi, long millis, void* driver);
  static int OnClose(void* driver, curl_socket_t fd);

  Socket* Find(int fd) const;
  // `watched`: its descriptor, or -1 if that is closed.
  void Drop(Socket* socket, int watched);
  void Consider(Socket* socket);
  // Returns whether to hold back the input of a socket that cannot take more of the request.
  bool WaitsForRoom(Socket* socket);
  void Step(int fd, int events);

  EventLoop* const loop_;
  CURLM* multi_ = nullptr;
  // The loop's timers cannot be cancelled.
  const std::shared_ptr<CurlDriver*> self_ = std::make_shared<CurlDriver*>(this);
  EarliestTimer timer_;
  absl::flat_hash_map<int, std::unique_ptr<Socket>> sockets_;
  std::vector<CURL*> nudged_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_CURL_DRIVER_H_
