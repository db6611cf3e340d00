// echo_server PORT FILE
//
// The least that a durable server can do: one thread reads all requests that have arrived, appends
// them to FILE, syncs it, and answers. It keeps no jobs. Its fixed answers satisfy the Redis mode
// of peers_load. It serves loopback until it is killed.

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"

namespace holdfast {
namespace {

// A file that is written in a circle. Its blocks exist, so a sync writes no metadata.
class EchoLog {
 public:
  explicit EchoLog(const char* path) : fd_(open(path, O_CREAT | O_WRONLY | O_EXCL, 0600)) {
    CHECK_GE(fd_, 0);
    const std::string zeros(4096, '\0');
    for (off_t at = 0; at < kBytes; at += std::ssize(zeros)) Write(zeros, at);
    CHECK_EQ(fsync(fd_), 0);
  }

  void AppendAndSync(std::string_view bytes) {
    if (end_ + std::ssize(bytes) > kBytes) end_ = 0;
    Write(bytes, end_);
    end_ += std::ssize(bytes);
    CHECK_EQ(fdatasync(fd_), 0);
  }

 private:
  static constexpr off_t kBytes = 64 << 20;

  void Write(std::string_view bytes, off_t at) const {
    CHECK_EQ(pwrite(fd_, bytes.data(), bytes.size(), at), std::ssize(bytes));
  }

  const int fd_;
  off_t end_ = 0;
};

// Takes one array of strings off the front, and returns its first string. Returns "" and takes
// nothing if the array is incomplete. No string may contain a line break.
std::string_view TakeCommand(std::string_view* input) {
  std::string_view rest = *input;
  std::string_view name;
  for (int line = 0, lines = 1; line < lines; ++line) {
    const size_t end = rest.find("\r\n");
    if (end == std::string_view::npos) return "";
    if (line == 0) lines += 2 * std::atoi(&rest[1]);
    if (line == 2) name = rest.substr(0, end);
    rest.remove_prefix(end + 2);
  }
  *input = rest;
  return name;
}

// Takes the whole commands out of `input`, and returns their answers.
std::string AnswerCommands(std::string* input) {
  static const std::string job =
      "*4\r\n$1\r\ns\r\n$3\r\n1-1\r\n$1\r\nb\r\n$100\r\n" + std::string(100, 'x') + "\r\n";
  std::string answers;
  std::string_view rest = *input;
  for (std::string_view name = TakeCommand(&rest); !name.empty(); name = TakeCommand(&rest)) {
    if (name == "XREADGROUP") {
      answers += job;
    } else {
      answers += name == "XADD" ? "$3\r\n1-1\r\n" : ":1\r\n";
    }
  }
  input->erase(0, input->size() - rest.size());
  return answers;
}

void WatchInput(int epoll, int fd) {
  epoll_event event = {.events = EPOLLIN, .data = {.fd = fd}};
  CHECK_EQ(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event), 0);
}

int ListenOnLoopback(int port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));  // connections inherit it
  CHECK_EQ(bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  CHECK_EQ(listen(fd, 1024), 0);
  return fd;
}

[[noreturn]] void ServeEcho(int port, const char* path) {
  EchoLog log(path);
  const int listener = ListenOnLoopback(port);
  const int epoll = epoll_create1(0);
  WatchInput(epoll, listener);
  std::map<int, std::string> inputs;
  std::array<epoll_event, 256> events;
  std::array<char, 64 << 10> buffer;
  for (;;) {
    std::string batch;
    std::vector<std::pair<int, std::string>> answers;
    const int ready = epoll_wait(epoll, events.data(), events.size(), -1);
    for (int i = 0; i < ready; ++i) {
      const int fd = events[static_cast<size_t>(i)].data.fd;
      if (fd == listener) {
        WatchInput(epoll, accept(listener, nullptr, nullptr));
      } else if (const ssize_t size = read(fd, buffer.data(), buffer.size()); size > 0) {
        const std::string_view bytes(buffer.data(), static_cast<size_t>(size));
        batch += bytes;
        answers.emplace_back(fd, AnswerCommands(&inputs[fd].append(bytes)));
      } else {
        inputs.erase(fd);
        close(fd);
      }
    }
    if (!batch.empty()) log.AppendAndSync(batch);
    for (const auto& [fd, text] : answers) send(fd, text.data(), text.size(), MSG_NOSIGNAL);
  }
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc == 3) holdfast::ServeEcho(std::atoi(argv[1]), argv[2]);
  std::fputs("usage: echo_server PORT FILE\n", stderr);
  return 2;
}
