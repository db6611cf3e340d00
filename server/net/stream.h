// One connected socket on a loop: bytes that came are offered to a handler, bytes to send are
// gathered and sent at the end of the turn.
//
// What the handler does not take is kept, and nothing more is read until it says Resume() or the
// output has all been sent: so a peer that sends faster than it is served is held up by TCP.
//
// With TLS, the handler sees plaintext only, and all counts are of plaintext. The peer's first byte
// decides between TLS and plaintext. Output waits for that byte and for the handshake.
//
// Bounds: one read (EventLoop::scratch_size()) and one TLS record of bytes that were not taken.
// The output is as large as the handler makes it: it should stop taking input while unsent() is
// large. Thread-safety: loop-bound. Ownership: closes the socket; handler and loop outlive it. It
// may be destroyed in a later task, not in a call of its own.

#ifndef HOLDFAST_SERVER_NET_STREAM_H_
#define HOLDFAST_SERVER_NET_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/net/event_loop.h"
#include "server/net/linger.h"
#include "server/net/tls.h"
#include "server/net/vanished_peer.h"

namespace holdfast {

class Stream final : private EventLoop::Watcher {
 public:
  class Handler {
   public:
    // Takes bytes off the front, and returns how many. The views end with the call.
    virtual size_t OnInput(std::string_view bytes) = 0;
    // The peer will send no more, or is gone; there may be input that has not been offered yet.
    // Called at most once.
    virtual void OnPeerDone() = 0;
    // All input has been taken and no more will come. Called at most once, after OnPeerDone.
    virtual void OnInputEnd() = 0;
    // All output has been sent.
    virtual void OnSent() {}
    // After Finish(), all is sent and closed() is true, but the socket lingers (linger.h).
    // OnClosed may also come without it.
    virtual void OnHalfClosed() {}
    // The socket is closed: by Close(), after Finish(), or since the peer is gone. The last call.
    virtual void OnClosed() = 0;

   protected:
    ~Handler() = default;
  };

  // Takes over `fd`, a connected and non-blocking stream socket. `tls` outlives the stream;
  // nullptr: plaintext only.
  Stream(EventLoop* loop, int fd, Handler* handler, TlsAcceptor* tls = nullptr);
  // Closes it without a call.
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void Start();

  // To be sent at the end of the turn. Nothing happens once it is closed.
  void Write(std::string_view bytes);
  // The same by appending to the result, before control returns to the loop. REQUIRES: !closed().
  std::string* Output();
  // As Write, without a copy: `owner` keeps `bytes` alive until they are sent.
  void WriteShared(std::shared_ptr<const std::string> owner, std::string_view bytes);
  // Some input was not taken, and will be offered again.
  bool has_input() const { return !input_.empty(); }
  // Bytes written and not sent yet.
  size_t unsent() const { return pieces_bytes_ + output_.size() - sent_; }
  // Bytes sent since the start.
  uint64_t sent_ever() const { return sent_ever_; }
  // Offers what was not taken, and more, at the end of the turn.
  void Resume();
  // Offers no more input, sends everything, and then closes as linger.h describes. Before the
  // handshake ends, it closes at once.
  void Finish();
  // Closes now, even if the socket lingers. Bytes in transit may be lost.
  void Close();
  // Nothing is read or written any more.
  bool closed() const { return fd_ < 0; }
  // It has closed because the peer stopped acknowledging. Valid from OnClosed on.
  bool timed_out() const { return timed_out_; }

  // Acknowledges at once what was received: a peer that sends the two halves of a request by
  // themselves waits for it (Nagle's algorithm against delayed acknowledgements, RFC 896 and
  // RFC 1122 4.2.3.2). Without effect on sockets that are not TCP.
  void AcknowledgeNow();

  // The kernel breaks the connection once bytes have gone unacknowledged, or have waited for a
  // closed window, for this long. 0: no limit. Without effect on sockets that are not TCP.
  void LimitUnacknowledged(int milliseconds);
  // Closes the connection if the peer has vanished with data on its way to it. To be called every
  // VanishedPeer::kLookEveryMicros. Also frees an idle output buffer.
  void LookForPeer();
  // The peer's address (PeerOf). "": it has gone.
  std::string peer() const;

  // These two are final from the first OnInput on, and stay valid after the socket closes.
  // nullptr: the connection is plaintext.
  const TlsPeer* tls_peer() const;
  // Whether the peer may use the services between nodes: it has a node certificate of this cluster,
  // or the listener demands none.
  bool may_be_node() const;

 private:
  struct Tls;
  struct Piece {
    std::shared_ptr<const std::string> owner;
    std::string_view unsent;  // not empty
  };

  void OnEvents(uint32_t events) override;
  void OnTurnEnd() override;
  // Offers what is kept and reads once.
  void TakeInput();
  void Read();
  void EndInput();
  void Offer(std::string_view bytes);
  bool HasSendable() const;
  // The first bytes of unsent() that are contiguous.
  std::string_view NextUnsent() const;
  void Send();
  // Sends as much as the socket takes, and returns the count. May close.
  size_t SendSome(std::string_view bytes);
  void CountSent(size_t count);
  // Sends the rest of the TLS wire, if any, and lets the socket linger.
  void HalfClose();
  void CloseAfterError(int error);
  void DropBuffers();

  // These require tls_.
  void LimitHandshake();
  // Returns the plaintext in `received`. May close, or drop tls_.
  std::string_view Decrypt(std::string_view received);
  void SendEncrypted();
  void Refuse(std::string_view why);

  EventLoop* const loop_;
  int fd_;
  Handler* const handler_;
  TlsAcceptor* const acceptor_;
  std::shared_ptr<Tls> tls_;  // nullptr: plaintext. The handshake timer holds a weak pointer
  bool readable_ = false;     // a read may find something
  bool writable_ = false;     // a write may be taken
  bool peer_done_ = false;    // the end of input is near
  bool stalled_ = false;      // the handler did not take all
  bool input_ended_ = false;
  bool finishing_ = false;
  bool timed_out_ = false;
  std::string input_;          // not taken
  std::vector<Piece> pieces_;  // go before output_
  size_t pieces_bytes_ = 0;
  std::string output_;  // sent up to sent_
  size_t sent_ = 0;
  uint64_t sent_ever_ = 0;
  VanishedPeer vanished_;
  std::unique_ptr<Linger> linger_;  // owns the socket after HalfClose
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_STREAM_H_
