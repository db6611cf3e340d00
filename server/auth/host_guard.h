// Decides which values of the HTTP header Host a node serves.
//
// The owner of a web page can make the page's name resolve to 127.0.0.1 (DNS rebinding). A browser
// then lets the page read this node's responses, but it still sends that name as the Host. So the
// node serves only names that no stranger controls.
//
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_HOST_GUARD_H_
#define HOLDFAST_SERVER_AUTH_HOST_GUARD_H_

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::auth {

class HostGuard {
 public:
  // `names`: each is NAME, NAME:PORT, `*.DOMAIN`, or `*` for every name. Case and ports are
  // ignored.
  explicit HostGuard(const std::vector<std::string>& names);

  // Whether `host` is an IP address, localhost, or one of the names.
  bool IsOwn(std::string_view host) const;
  // Whether it is that, or a name that the public DNS cannot have, such as node1 or q.internal.
  // Only somebody in the local network could rebind such a name.
  bool IsOwnOrPrivate(std::string_view host) const;

 private:
  std::set<std::string, std::less<>> names_;
};

// The names that a text in the format of hosts(5) gives to loopback addresses.
std::vector<std::string> LoopbackNamesIn(const std::string& hosts_file);
// This machine's host name, and the loopback names in /etc/hosts.
std::vector<std::string> NamesOfThisMachine();

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_HOST_GUARD_H_
