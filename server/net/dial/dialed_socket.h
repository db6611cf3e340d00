// A TCP connection that this process opens, with or without TLS. No call blocks.
//
// The owner learns from epoll when to read and when to write. Every failure, also one of the
// connect or of a write, makes the socket readable, and Read reports it.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_DIAL_DIALED_SOCKET_H_
#define HOLDFAST_SERVER_NET_DIAL_DIALED_SOCKET_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/net/tls.h"

namespace holdfast {

class DialedSocket {
 public:
  struct Input {
    std::string_view bytes;  // valid until this thread reads from any socket again
    bool has_more = false;   // read again without waiting for epoll
    std::string error;       // not empty: nothing follows `bytes`
  };

  // `target`: HOST:PORT, with a number for the host. The connection fails if a byte is not
  // acknowledged within the timeout. `tls`: nullptr for plaintext. Errors: UNAVAILABLE.
  static absl::StatusOr<std::unique_ptr<DialedSocket>> Connect(const std::string& target,
                                                               int64_t timeout_micros,
                                                               std::unique_ptr<TlsSession> tls);
  ~DialedSocket();
  DialedSocket(const DialedSocket&) = delete;
  DialedSocket& operator=(const DialedSocket&) = delete;

  int fd() const { return fd_; }
  bool is_in_handshake() const { return tls_ != nullptr && tls_->peer() == nullptr; }

  // Receives at most one buffer.
  Input Read(std::span<char> buffer);
  // Append to this what Flush should send. The owner bounds it.
  std::string* output() { return &output_; }
  // Sends as much as the socket takes. True: all is sent. Output waits for the handshake.
  bool Flush();
  // Call it at EPOLLOUT.
  void OnWritable() { is_writable_ = true; }

 private:
  DialedSocket(int fd, std::unique_ptr<TlsSession> tls);

  // Removes from `bytes` what it has sent. True: that was all.
  bool Send(std::string* bytes);
  void FailWrite(std::string why);

  const int fd_;
  const std::unique_ptr<TlsSession> tls_;
  std::string output_;
  std::string encrypted_;  // goes before output_
  bool is_writable_ = false;
  std::string write_error_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_DIAL_DIALED_SOCKET_H_
