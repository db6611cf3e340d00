// Finds out that the other end of a TCP connection is gone without a word: its machine lost power,
// the network is cut, or a NAT has forgotten the connection. Without it the system needs two hours
// on an idle connection, and a quarter of an hour when data is on its way.
//
// A peer is gone once it has acknowledged nothing for 50 s:
//
//   idle                  the kernel asks after 20 s, and then every 5 s
//   data on its way       the next Look() gives up, so after 50 to 60 s
//
// So these rules tolerate an outage of about 25 s. The limit is twice that, because the last
// acknowledgement may precede the outage by 20 s, and TCP doubles its pause after each
// retransmission: on a fast network, it sends again after about 13, 26 and 52 s.
//
// TCP_USER_TIMEOUT would do the second, but it also ends the connection of a client that is there
// and merely does not read for that long, as one that has reserved many jobs ahead.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_VANISHED_PEER_H_
#define HOLDFAST_SERVER_NET_VANISHED_PEER_H_

#include <cstdint>

struct tcp_info;

namespace holdfast {

class VanishedPeer {
 public:
  static constexpr int64_t kLookEveryMicros = 10'000'000;

  // Lets the kernel ask an idle peer whether it is there. Without effect on other sockets than TCP.
  static void AskWhenIdle(int fd);

  // Something was sent.
  void OnSent() { unacknowledged_ = true; }
  // True if the peer has vanished. To be called every kLookEveryMicros.
  bool Look(int fd);
  // The verdict of Look on a socket with unacknowledged data.
  static bool IsGone(const tcp_info& info);

 private:
  bool unacknowledged_ = false;  // perhaps
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_VANISHED_PEER_H_
