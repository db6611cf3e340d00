#include "tests/cluster/chaos/push_receiver.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

constexpr int kReceiverPollMillis = 100;
constexpr size_t kPushRequestBytesMax = 64 << 10;

// The text from the end of `before` to the next `end`. Empty if `before` is missing.
std::string TextAfter(const std::string& text, const std::string& before, char end) {
  const size_t found = text.find(before);
  if (found == std::string::npos) return "";
  const size_t begin = found + before.size();
  return text.substr(begin, text.find(end, begin) - begin);
}

// 0 if the header is missing. REQUIRES: both are in lower case.
uint64_t NumberInHeader(const std::string& head, const char* name) {
  uint64_t number = 0;
  const std::string value = TextAfter(head, absl::StrCat("\r\n", name, ":"), '\r');
  return absl::SimpleAtoi(value, &number) ? number : 0;
}

}  // namespace

PushReceiver::PushReceiver(std::vector<int> listeners, uint64_t seed)
    : listeners_(std::move(listeners)), random_(seed), thread_([this] { Serve(); }) {}

PushReceiver::~PushReceiver() {
  stop_.Set();
  thread_.join();
  for (const int listener : listeners_) close(listener);
  for (const auto& [socket, input] : inputs_) close(socket);
}

std::vector<ReceivedPush> PushReceiver::received() const {
  const absl::MutexLock lock(&mutex_);
  return received_;
}

std::map<std::string, ReceivedEvent> PushReceiver::events() const {
  const absl::MutexLock lock(&mutex_);
  return events_;
}

void PushReceiver::Serve() {
  while (!stop_.IsSet()) {
    std::vector<pollfd> sockets;
    sockets.reserve(listeners_.size() + inputs_.size());
    for (const int listener : listeners_) sockets.push_back({listener, POLLIN, 0});
    for (const auto& [socket, input] : inputs_) sockets.push_back({socket, POLLIN, 0});
    if (poll(sockets.data(), sockets.size(), kReceiverPollMillis) <= 0) continue;
    for (size_t i = 0; i < sockets.size(); ++i) {
      const int socket = sockets[i].fd;
      if (sockets[i].revents == 0) continue;
      if (i < listeners_.size()) {
        const int accepted = accept4(socket, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (accepted >= 0) inputs_.try_emplace(accepted);
      } else if (!ReadFrom(socket, &inputs_[socket])) {
        inputs_.erase(socket);
        close(socket);
      }
    }
  }
}

bool PushReceiver::ReadFrom(int socket, std::string* input) {
  std::array<char, 4096> buffer = {};
  const ssize_t size = read(socket, buffer.data(), buffer.size());
  if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
  input->append(buffer.data(), static_cast<size_t>(size));
  if (input->size() > kPushRequestBytesMax) return false;
  const size_t head_end = input->find("\r\n\r\n");
  if (head_end == std::string::npos) return true;
  const std::string head = absl::AsciiStrToLower(input->substr(0, head_end));
  std::string body = input->substr(head_end + 4);
  if (body.size() < NumberInHeader(head, "content-length")) return true;
  input->clear();
  return Answer(socket,
                {.subscriber = TextAfter(head, "post /", ' '),
                 .group = std::move(body),
                 .job = NumberInHeader(head, "holdfast-job-id")},
                TextAfter(head, "\r\nwebhook-id:", '\r'));
}

bool PushReceiver::Answer(int socket, ReceivedPush push, const std::string& webhook_id) {
  const uint64_t percentile = random_.Below(100);
  int status = percentile >= 12 ? 200 : 500;
  if (const absl::MutexLock lock(&mutex_); push.subscriber == kEventPath) {
    ReceivedEvent& event = events_[push.group];
    event.jobs.insert(push.job);
    event.webhook_ids.insert(webhook_id);
    if (push.group.starts_with(kBadEventPrefix) && push.job == *event.jobs.begin()) status = 502;
    event.has_succeeded |= status == 200;
  } else {
    push.is_success = status == 200;
    received_.push_back(std::move(push));
  }
  if (percentile < 2) return percentile == 0;
  const std::string answer =
      absl::StrCat("HTTP/1.1 ", status, " Status\r\nContent-Length: 0\r\n\r\n");
  return send(socket, answer.data(), answer.size(), MSG_NOSIGNAL) ==
         static_cast<ssize_t>(answer.size());
}

}  // namespace holdfast::testing
