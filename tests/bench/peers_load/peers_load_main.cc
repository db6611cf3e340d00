// peers_load redis|nats enqueue|cycle PORT CONNECTIONS IN_FLIGHT SECONDS
//
// Loads the stream "bench", whose consumer group is "workers", on loopback, and prints what
// light_client prints. A cycle adds a job, takes one, and waits until its removal is confirmed.
// wire_test.py has the bytes that it sends.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/monotonic_time.h"
#include "tests/bench/pacer.h"

namespace holdfast {
namespace {

// The server's defaults for both options are true, and its clients turn them off.
constexpr std::string_view kNatsConnect = "CONNECT {\"verbose\":false,\"pedantic\":false}\r\n";

// Redis's clients send arrays. Its parser for inline text doubles the cost of an XADD.
void AppendRedisCommand(std::initializer_list<std::string_view> words, std::string* output) {
  output->append("*").append(std::to_string(words.size())).append("\r\n");
  for (const std::string_view word : words) {
    output->append("$").append(std::to_string(word.size())).append("\r\n");
    output->append(word).append("\r\n");
  }
}

struct PeerConnection {
  int fd = -1;
  std::string enqueue;  // the command that starts a job
  std::string reserve;  // the command that takes one
  std::string inbox;    // NATS sends replies here
  std::string input;
  std::string output;
  bool cycles = false;
  bool awaits_delete = false;
  Pacer<PeerConnection>* pacer = nullptr;
  std::deque<MonotonicTime> starts;  // of the jobs in flight

  void BeginJob(MonotonicTime start) {
    starts.push_back(start);
    output += enqueue;
  }
  void CompleteJob() {
    CHECK(!starts.empty());
    const MonotonicTime start = starts.front();
    starts.pop_front();
    pacer->EndJob(this, start);
  }
};

// Each Take function returns false if the input is incomplete.
bool TakeLine(std::string_view* input, std::string_view* line) {
  const size_t end = input->find("\r\n");
  if (end == std::string_view::npos) return false;
  *line = input->substr(0, end);
  input->remove_prefix(end + 2);
  if (line->starts_with('-') || line->starts_with("*-") ||
      line->find("\"error\"") != std::string_view::npos) {
    std::fprintf(stderr, "the server answered: %s\n", std::string(*line).c_str());
    _exit(1);
  }
  return true;
}

// Collects the strings of one reply. None of ours contains a line break.
bool TakeRedisValue(std::string_view* input, std::vector<std::string_view>* strings) {
  std::string_view line;
  if (!TakeLine(input, &line)) return false;
  if (line.starts_with('$')) return TakeLine(input, &strings->emplace_back());
  for (int left = line.starts_with('*') ? std::atoi(&line[1]) : 0; left > 0; --left) {
    if (!TakeRedisValue(input, strings)) return false;
  }
  return true;
}

bool TakeRedisReply(std::string_view* input, PeerConnection* peer) {
  std::vector<std::string_view> strings;
  if (!TakeRedisValue(input, &strings)) return false;
  if (strings.empty()) {  // XACK, then XDEL
    if (peer->awaits_delete) peer->CompleteJob();
    peer->awaits_delete = !peer->awaits_delete;
  } else if (strings.size() > 1) {  // stream, id, field, body
    AppendRedisCommand({"XACK", "bench", "workers", strings[1]}, &peer->output);
    AppendRedisCommand({"XDEL", "bench", strings[1]}, &peer->output);
  } else if (peer->cycles) {
    peer->output += peer->reserve;
  } else {
    peer->CompleteJob();
  }
  return true;
}

bool TakeNatsReply(std::string_view* input, PeerConnection* peer) {
  std::string_view line;
  std::string_view body;
  if (!TakeLine(input, &line)) return false;
  if (line == "PING") peer->output += "PONG\r\n";
  if (!line.starts_with("MSG")) return true;
  if (!TakeLine(input, &body)) return false;
  if (const size_t ack = line.find("$JS.ACK"); ack != std::string_view::npos) {
    peer->output.append("PUB ").append(line.substr(ack, line.rfind(' ') - ack));
    peer->output += " " + peer->inbox + " 0\r\n\r\n";
  } else if (peer->cycles && !body.empty()) {
    peer->output += peer->reserve;
  } else {
    peer->CompleteJob();
  }
  return true;
}

void PrepareRedis(const std::string& body, PeerConnection* peer) {
  AppendRedisCommand({"XADD", "bench", "*", "b", body}, &peer->enqueue);
  AppendRedisCommand({"XREADGROUP", "GROUP", "workers", "w", "COUNT", "1", "STREAMS", "bench", ">"},
                     &peer->reserve);
}

// NATS's clients use a new inbox for each request, and pull with JSON. These forms cost it less.
void PrepareNats(const std::string& body, PeerConnection* peer) {
  peer->inbox = "in." + std::to_string(getpid()) + "." + std::to_string(peer->fd);
  peer->enqueue =
      "PUB bench " + peer->inbox + " " + std::to_string(body.size()) + "\r\n" + body + "\r\n";
  peer->reserve = "PUB $JS.API.CONSUMER.MSG.NEXT.bench.workers " + peer->inbox + " 1\r\n1\r\n";
  peer->output = std::string(kNatsConnect) + "SUB " + peer->inbox + " 1\r\n";
}

// Blocks. Both servers keep reading while their replies wait.
void SendOutput(PeerConnection* peer) {
  if (peer->output.empty()) return;
  CHECK_EQ(write(peer->fd, peer->output.data(), peer->output.size()), std::ssize(peer->output));
  peer->output.clear();
}

int ConnectTo(int port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  CHECK_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return fd;
}

void MeasurePeer(char** arguments) {
  const bool is_nats = std::string_view(arguments[1]) == "nats";
  const int connections = std::clamp(std::atoi(arguments[4]), 1, 1000);
  const int in_flight = std::clamp(std::atoi(arguments[5]) / connections, 1, 10'000);
  Pacer<PeerConnection> pacer(std::clamp(std::atoi(arguments[6]), 1, 600));
  const std::string body(100, 'x');
  const int epoll = epoll_create1(0);
  std::vector<PeerConnection> peers(static_cast<size_t>(connections));
  for (PeerConnection& peer : peers) {
    peer.fd = ConnectTo(std::atoi(arguments[3]));
    peer.cycles = std::string_view(arguments[2]) == "cycle";
    (is_nats ? PrepareNats : PrepareRedis)(body, &peer);
    peer.pacer = &pacer;
    epoll_event event = {.events = EPOLLIN, .data = {.ptr = &peer}};
    CHECK_EQ(epoll_ctl(epoll, EPOLL_CTL_ADD, peer.fd, &event), 0);
  }
  pacer.Begin();
  for (PeerConnection& peer : peers) {
    for (int i = 0; i < in_flight; ++i) pacer.Add(&peer);
    SendOutput(&peer);
  }
  std::array<epoll_event, 64> events;
  std::array<char, 64 << 10> buffer;
  while (!pacer.TimeIsUp()) {
    for (const epoll_event& event : pacer.Wait(epoll, events)) {
      auto* const peer = static_cast<PeerConnection*>(event.data.ptr);
      const ssize_t size = read(peer->fd, buffer.data(), buffer.size());
      CHECK_GT(size, 0);
      std::string_view rest = peer->input.append(buffer.data(), static_cast<size_t>(size));
      size_t kept = rest.size();
      while ((is_nats ? TakeNatsReply : TakeRedisReply)(&rest, peer)) kept = rest.size();
      peer->input.erase(0, peer->input.size() - kept);
      SendOutput(peer);
    }
    if (!pacer.BeginDueJobs()) continue;
    for (PeerConnection& peer : peers) SendOutput(&peer);
  }
  pacer.Print();
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc != 7) {
    std::fputs("usage: peers_load redis|nats enqueue|cycle PORT CONNECTIONS IN_FLIGHT SECONDS\n",
               stderr);
    return 2;
  }
  holdfast::MeasurePeer(argv);
  return 0;
}
