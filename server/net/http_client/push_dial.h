// The sockets that libcurl opens for one connection. The address guard is here: no socket is opened
// for an address that the allow list refuses.
//
// libcurl races IPv4 against IPv6 (RFC 8305), and tries the addresses of one family in turn. This
// class gives up on a silent address sooner than libcurl would, and keeps the error of each.
//
// Bounds: two sockets at a time, of which the second takes a place of its own.
// Thread-safety: loop-bound. Ownership: the parts outlive it.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_DIAL_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_DIAL_H_

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <vector>

#include "server/config/push_allow.h"
#include "server/net/http_client/push_request.h"

namespace holdfast {

class PushDial {
 public:
  struct Peer {
    std::string host = {};
    uint16_t port = 0;
    std::vector<PushAddress> addresses = {};
    const PushAllowList* allowed = nullptr;  // null: all of `addresses`
  };

  PushDial(const PushClientParts* parts, Peer peer);
  // Disowns the sockets that libcurl has not closed.
  ~PushDial();
  PushDial(const PushDial&) = delete;
  PushDial& operator=(const PushDial&) = delete;

  // The peer's addresses as an entry of CURLOPT_RESOLVE, for any name.
  std::string ResolveEntry() const;

  // Returns a socket for `to`, which the caller hands to the driver, or -1.
  int Open(const sockaddr* to);
  // `error`: the errno with which it has failed.
  void OnClosed(int fd, int error);
  // Makes libcurl go on from each address that was silent for this long, if it has another to try.
  void SkipSilent(int64_t micros);
  // Forgets the sockets that are not in use, and moves their addresses to the end of the resolver's
  // list.
  void DemoteLosers();

  // An open socket, or -1.
  int fd() const;
  bool is_connected() const;
  bool has_one_family() const;
  // The node lacked a descriptor, memory or a place.
  bool is_starved() const { return is_starved_; }
  // "ADDRESS: REASON" for the addresses that were tried. `pending`: the reason for open sockets.
  std::string Failures(const std::string& pending) const;

 private:
  struct Try {
    PushAddress address = {};
    int fd = -1;
    int64_t opened_micros = 0;
    int error = 0;
  };

  // Notices the sockets that libcurl has closed by itself.
  void DropClosed();
  int Refuse(const PushAddress& address, int error);

  const PushClientParts& parts_;
  const Peer peer_;
  std::vector<Try> tries_;
  bool has_second_place_ = false;
  bool is_starved_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_DIAL_H_
