#include "base/testing/free_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <mutex>

#include "base/check.h"

namespace holdfast {

std::string FreeAddress() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK_GE(fd, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  CHECK_EQ(bind(fd, reinterpret_cast<sockaddr*>(&address), size), 0);
  CHECK_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  // Set after bind, so that the kernel cannot pick a port that another reservation holds.
  const int on = 1;
  CHECK_EQ(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);

  static std::mutex mutex;
  static auto* const held = new std::deque<int>;
  const std::lock_guard lock(mutex);
  held->push_back(fd);
  if (held->size() > kFreeAddressesHeld) {
    close(held->front());
    held->pop_front();
  }
  return "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
}

}  // namespace holdfast
