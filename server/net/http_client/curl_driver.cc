#include "server/net/http_client/curl_driver.h"

#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

// Bounds how long a timer that libcurl no longer needs stays in the loop.
constexpr int64_t kCurlTimerMillisMax = 1000;
// A receiver that takes nothing for this long may be waiting for the node to read.
constexpr int64_t kStalledRequestMicros = 1'000'000;
// A step reads 16 KiB, so this covers the largest result.
constexpr int kCatchUpStepsMax = 32;

constexpr uint32_t kBrokenSocketEvents = EPOLLERR | EPOLLHUP;
constexpr uint32_t kSocketInputEvents = EPOLLIN | EPOLLRDHUP | kBrokenSocketEvents;
static_assert(POLLIN == EPOLLIN && POLLOUT == EPOLLOUT && POLLRDHUP == EPOLLRDHUP &&
              POLLERR == EPOLLERR && POLLHUP == EPOLLHUP);
static_assert(CURL_POLL_IN == CURL_CSELECT_IN && CURL_POLL_OUT == CURL_CSELECT_OUT);

// 0 if `fd` is not an open socket.
ino_t InodeOfSocket(int fd) {
  struct stat status = {};
  return fstat(fd, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

}  // namespace

class CurlDriver::Socket final : public EventLoop::Watcher {
 public:
  Socket(CurlDriver* driver, int descriptor, Client* owner)
      : fd(descriptor), client(owner), driver_(driver) {}

  void OnEvents(uint32_t events) override {
    state = events;
    // Since the loop's wait, a step may have used up the input, or the peer may have reset.
    if (wanted == 0 || wanted == CURL_POLL_INOUT) Refresh();
    driver_->Consider(this);
  }
  void OnTurnEnd() override {
    Refresh();
    driver_->Consider(this);
  }

  void Refresh() {
    pollfd asked = {.fd = fd, .events = POLLIN | POLLOUT | POLLRDHUP, .revents = 0};
    if (poll(&asked, 1, 0) >= 0) state = static_cast<uint16_t>(asked.revents);
  }
  // The part of `wanted` that would not block.
  int ready() const {
    return wanted & (((state & kSocketInputEvents) != 0 ? CURL_POLL_IN : 0) |
                     ((state & (EPOLLOUT | kBrokenSocketEvents)) != 0 ? CURL_POLL_OUT : 0));
  }

  const int fd;
  const ino_t inode = InodeOfSocket(fd);
  Client* client;      // null once it is disowned
  int wanted = 0;      // by libcurl: CURL_POLL_IN, CURL_POLL_OUT or both
  uint32_t state = 0;  // epoll's bits
  // The rest matters while libcurl wants both.
  int64_t written_micros = 0;
  bool has_stall_timer = false;
  bool has_stalled = false;

 private:
  CurlDriver* const driver_;
};

CurlDriver::CurlDriver(EventLoop* loop) : loop_(loop) {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK(kInitialized == CURLE_OK);
  // With CURLOPT_NOSIGNAL, libcurl leaves this to its caller.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  multi_ = curl_multi_init();
  CHECK(multi_ != nullptr);
  curl_multi_setopt(multi_, CURLMOPT_SOCKETFUNCTION, &OnWanted);
  curl_multi_setopt(multi_, CURLMOPT_SOCKETDATA, this);
  curl_multi_setopt(multi_, CURLMOPT_TIMERFUNCTION, &OnTimeout);
  curl_multi_setopt(multi_, CURLMOPT_TIMERDATA, this);
}

CurlDriver::~CurlDriver() { curl_multi_cleanup(multi_); }

void CurlDriver::Start(CURL* easy, Client* client) {
  curl_easy_setopt(easy, CURLOPT_PRIVATE, client);
  curl_easy_setopt(easy, CURLOPT_CLOSESOCKETFUNCTION, &OnClose);
  curl_easy_setopt(easy, CURLOPT_CLOSESOCKETDATA, this);
  CHECK(curl_multi_add_handle(multi_, easy) == CURLM_OK);
}

void CurlDriver::Stop(CURL* easy) {
  CHECK(curl_multi_remove_handle(multi_, easy) == CURLM_OK);
  std::erase(nudged_, easy);
}

void CurlDriver::Adopt(int fd, Client* client) {
  DropIfClosed(fd);
  const auto [place, is_new] = sockets_.emplace(fd, std::make_unique<Socket>(this, fd, client));
  CHECK(is_new);
  loop_->Watch(fd, place->second.get());
}

void CurlDriver::DropIfClosed(int fd) {
  Socket* const socket = Find(fd);
  if (socket != nullptr && socket->inode != InodeOfSocket(fd)) Drop(socket, -1);
}

void CurlDriver::Disown(int fd) {
  Find(fd)->client = nullptr;
  DropIfClosed(fd);
  if (Find(fd) != nullptr) shutdown(fd, SHUT_RDWR);
}

void CurlDriver::Drop(Socket* socket, int watched) {
  const int fd = socket->fd;
  if (socket->client != nullptr) socket->client->OnSocketClosed(fd);
  loop_->Unwatch(watched, socket);
  sockets_.erase(fd);
}

void CurlDriver::CatchUp(int fd) {
  for (int steps = 0; steps < kCatchUpStepsMax; ++steps) {
    Socket* const socket = Find(fd);
    if (socket == nullptr) return;
    socket->Refresh();
    if ((socket->ready() & CURL_POLL_IN) == 0) return;
    Step(fd, CURL_POLL_IN);
  }
}

bool CurlDriver::HasInput(int fd) const {
  Socket* const socket = Find(fd);
  // One of libcurl's timers may have read it.
  if ((socket->state & kSocketInputEvents) != 0) socket->Refresh();
  return (socket->state & kSocketInputEvents) != 0;
}

bool CurlDriver::IsBroken(int fd) const { return (Find(fd)->state & kBrokenSocketEvents) != 0; }

CurlDriver::Socket* CurlDriver::Find(int fd) const {
  const auto found = sockets_.find(fd);
  return found == sockets_.end() ? nullptr : found->second.get();
}

void CurlDriver::Consider(Socket* socket) {
  Client* const client = socket->client;
  if (socket->wanted == 0) {
    if (client != nullptr && HasInput(socket->fd)) client->OnStrayInput();
    return;
  }
  int events = socket->ready();
  if (events == 0) return;
  if (socket->wanted == CURL_POLL_INOUT && IsBroken(socket->fd)) {
    events = CURL_POLL_IN;  // a failed write would lose the response
  } else if (socket->wanted == CURL_POLL_INOUT && !socket->has_stalled) {
    if ((events & CURL_POLL_OUT) != 0) {
      events = CURL_POLL_OUT;
      socket->written_micros = loop_->MonotonicMicros();
    } else if (WaitsForRoom(socket)) {
      return;
    }
  }
  if (client != nullptr && client->IsSlow() && !loop_->TakeSlowStep()) {
    return loop_->AtTurnEnd(socket);
  }
  Step(socket->fd, events);
}

bool CurlDriver::WaitsForRoom(Socket* socket) {
  const int64_t due_micros = socket->written_micros + kStalledRequestMicros;
  socket->has_stalled = loop_->MonotonicMicros() >= due_micros;
  if (socket->has_stalled) return false;
  if (std::exchange(socket->has_stall_timer, true)) return true;
  loop_->RunAt(due_micros, [weak = std::weak_ptr(self_), fd = socket->fd] {
    const auto self = weak.lock();
    // Another socket may have the number by now. A second look does it no harm.
    if (Socket* const found = self == nullptr ? nullptr : (*self)->Find(fd)) {
      found->has_stall_timer = false;
      found->OnTurnEnd();
    }
  });
  return true;
}

void CurlDriver::Step(int fd, int events) {
  int count = 0;
  CHECK(curl_multi_socket_action(multi_, fd, events, &count) == CURLM_OK);
  if (Socket* const socket = Find(fd)) {
    socket->Refresh();
    if (socket->ready() != 0) loop_->AtTurnEnd(socket);
  }
  while (const CURLMsg* const message = curl_multi_info_read(multi_, &count)) {
    CURL* const easy = message->easy_handle;
    const CURLcode result = message->data.result;
    void* client = nullptr;
    curl_easy_getinfo(easy, CURLINFO_PRIVATE, &client);
    Stop(easy);
    static_cast<Client*>(client)->OnTransferEnd(result);
  }
  // Ending a pause is the only call that makes libcurl run one transfer.
  for (CURL* const easy : std::exchange(nudged_, {})) {
    curl_easy_pause(easy, CURLPAUSE_RECV);
    curl_easy_pause(easy, CURLPAUSE_CONT);
  }
}

int CurlDriver::OnWanted(CURL*, curl_socket_t fd, int what, void* driver, void*) {
  const auto* const self = static_cast<CurlDriver*>(driver);
  Socket* const socket = self->Find(fd);
  if (socket == nullptr) return 0;
  socket->wanted = what == CURL_POLL_REMOVE ? 0 : what;
  if (what == CURL_POLL_INOUT) {
    socket->written_micros = self->loop_->MonotonicMicros();
    socket->has_stalled = false;
  }
  if (what == CURL_POLL_OUT && socket->client != nullptr) socket->client->OnOnlyWriting();
  if (socket->ready() != 0) self->loop_->AtTurnEnd(socket);
  return 0;
}

int CurlDriver::OnTimeout(CURLM*, long millis, void* driver) {
  auto* const self = static_cast<CurlDriver*>(driver);
  if (millis < 0) return 0;
  const int64_t at =
      self->loop_->MonotonicMicros() + std::min<int64_t>(millis, kCurlTimerMillisMax) * 1000;
  // After each timer, libcurl reports its next one again.
  self->timer_.Set(self->loop_, at, self->self_, [self] { self->Step(CURL_SOCKET_TIMEOUT, 0); });
  return 0;
}

int CurlDriver::OnClose(void* driver, curl_socket_t fd) {
  auto* const self = static_cast<CurlDriver*>(driver);
  if (Socket* const socket = self->Find(fd)) self->Drop(socket, fd);
  return close(fd);
}

}  // namespace holdfast
