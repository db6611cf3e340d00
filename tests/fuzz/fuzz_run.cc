#include "tests/fuzz/fuzz_run.h"

#include <arpa/inet.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/text_format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <memory>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "tests/fuzz/api.h"
#include "tests/fuzz/call_log.h"
#include "tests/fuzz/caller.h"
#include "tests/fuzz/cluster_guard.h"
#include "tests/fuzz/conversation.h"
#include "tests/fuzz/nodes.h"
#include "tests/fuzz/pacer.h"
#include "tests/fuzz/seen_values.h"

namespace holdfast::testing {
namespace {

namespace pb = google::protobuf;

constexpr size_t kLastCallsShown = 40;
// How long a node may need to answer again after the last call.
constexpr absl::Duration kServesWithin = absl::Seconds(60);
constexpr absl::Duration kSweepEvery = absl::Seconds(30);
constexpr absl::Duration kRestartEvery = absl::Minutes(5);
constexpr absl::Duration kOvertimeMax = absl::Minutes(2);

// A port of this process where nobody listens, so that connections to it are refused at once.
class ClosedPort {
 public:
  ClosedPort() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    CHECK_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    CHECK_EQ(getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    address_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
  }
  ~ClosedPort() { close(fd_); }
  ClosedPort(const ClosedPort&) = delete;
  ClosedPort& operator=(const ClosedPort&) = delete;
  const std::string& address() const { return address_; }

 private:
  const int fd_;
  std::string address_;
};

class FuzzRun {
 public:
  FuzzRun(const FuzzOptions& options, const Api* api)
      : options_(options),
        api_(*api),
        nodes_(options.binary, options.directory, options.nodes),
        guard_(nodes_.addresses(), closed_port_.address()),
        pacer_(options.calls_per_second),
        log_(api) {}

  absl::StatusOr<FuzzReport> Run();

 private:
  // Calls a method with a message in text format. nullptr: it failed.
  std::unique_ptr<pb::Message> Ask(int node, const std::string& path, const std::string& request);
  // Deletes all queues, so that memory and disk of the nodes stay bounded.
  void Sweep();
  bool IsOver(absl::Duration elapsed) const;
  // Until the run is over or a node ends; returns what is wrong.
  std::string Watch();
  // "" once each node answers.
  std::string AwaitService();

  const FuzzOptions options_;
  const Api& api_;
  const ClosedPort closed_port_;
  Nodes nodes_;
  const ClusterGuard guard_;
  Pacer pacer_;
  SeenValues seen_;
  CallLog log_;
};

std::unique_ptr<pb::Message> FuzzRun::Ask(int node, const std::string& path,
                                          const std::string& request) {
  const Method* const method = api_.Find(path);
  CHECK(method != nullptr);
  const std::unique_ptr<pb::Message> message = api_.NewMessage(method->input);
  CHECK(pb::TextFormat::ParseFromString(request, message.get()));
  std::unique_ptr<pb::Message> answer = api_.NewMessage(method->output);
  Conversation call(nodes_.channel(node), path, absl::Seconds(10),
                    [&](const std::string& bytes) { answer->ParseFromString(bytes); });
  call.Send(message->SerializeAsString());
  call.HalfClose();
  return call.Finish().ok() ? std::move(answer) : nullptr;
}

void FuzzRun::Sweep() {
  const auto answer = Ask(0, "/holdfast.v1.Holdfast/ListQueues", "page_size: 1000");
  if (answer == nullptr) return;  // the next sweep finds them
  const pb::Reflection* const reflection = answer->GetReflection();
  const pb::FieldDescriptor* const queues = answer->GetDescriptor()->FindFieldByName("queues");
  for (int i = 0; i < reflection->FieldSize(*answer, queues); ++i) {
    const pb::Message& queue = reflection->GetRepeatedMessage(*answer, queues, i);
    const std::string name =
        queue.GetReflection()->GetString(queue, queue.GetDescriptor()->FindFieldByName("name"));
    Ask(0, "/holdfast.v1.Holdfast/DeleteQueue", absl::Substitute("name: '$0'", name));
  }
}

bool FuzzRun::IsOver(absl::Duration elapsed) const {
  const bool enough = std::min(log_.items_done(), log_.items_refused()) >= options_.items_min &&
                      log_.takeovers() >= options_.takeovers_min;
  return elapsed >= options_.duration + (enough ? absl::ZeroDuration() : kOvertimeMax);
}

std::string FuzzRun::Watch() {
  const absl::Time begin = absl::Now();
  absl::Time sweep = begin + kSweepEvery;
  absl::Time tell = begin + absl::Minutes(1);
  absl::Time restart = begin + kRestartEvery;
  int restarts = 0;
  for (absl::Time now = begin; !IsOver(now - begin); now = absl::Now()) {
    const std::string ended = nodes_.AwaitEnd(absl::Milliseconds(200));
    if (!ended.empty()) return ended;
    // Members can only be invited with an address that no member has.
    seen_.AddText("address", closed_port_.address());
    if (now >= sweep) {
      Sweep();
      sweep = now + kSweepEvery;
    }
    if (now >= restart) {
      const absl::Status status = nodes_.Restart(restarts++ % options_.nodes);
      if (!status.ok()) return std::string(status.message());
      restart = now + kRestartEvery;
    }
    if (now >= tell) {
      std::cout << absl::FormatDuration(absl::Trunc(now - begin, absl::Seconds(1))) << ": "
                << log_.calls() << " calls, " << nodes_.Usage() << std::endl;
      tell = now + absl::Minutes(1);
    }
  }
  return "";
}

std::string FuzzRun::AwaitService() {
  const absl::Time deadline = absl::Now() + kServesWithin;
  for (int i = 0; i < options_.nodes; ++i) {
    while (Ask(i, "/holdfast.v1.Holdfast/ListQueues", "") == nullptr) {
      const std::string ended = nodes_.AwaitEnd(absl::Milliseconds(100));
      if (!ended.empty()) return ended;
      if (absl::Now() > deadline) return absl::StrCat("node ", i + 1, " runs, but does not serve");
    }
  }
  return "";
}

absl::StatusOr<FuzzReport> FuzzRun::Run() {
  RETURN_IF_ERROR(nodes_.Start());
  if (const std::string problem = AwaitService(); !problem.empty()) {
    return absl::UnavailableError(problem);
  }
  for (const std::string& address : nodes_.addresses()) seen_.AddText("address", address);
  std::vector<std::unique_ptr<Caller>> callers;
  std::vector<std::thread> threads;
  for (int i = 0; i < options_.callers; ++i) {
    const SharedByCallers shared = {.api = &api_,
                                    .nodes = &nodes_,
                                    .guard = &guard_,
                                    .pacer = &pacer_,
                                    .seen = &seen_,
                                    .log = &log_};
    callers.push_back(std::make_unique<Caller>(shared, i, options_.seed * 1000 + i));
    threads.emplace_back([caller = callers.back().get()] { caller->Run(); });
  }
  FuzzReport report;
  report.problem = Watch();
  for (int i = 0; i < options_.nodes && report.problem.empty(); ++i) {
    // Under load, so that calls of all kinds are under way when it is asked to stop.
    report.problem = std::string(nodes_.Restart(i).message());
  }
  pacer_.Stop();
  for (std::thread& thread : threads) thread.join();
  if (report.problem.empty()) report.problem = AwaitService();
  if (report.problem.empty() && !log_.defect().empty()) {
    report.problem = absl::StrCat("a call was answered with INTERNAL_ERROR:\n", log_.defect());
  }
  if (!report.problem.empty()) {
    absl::StrAppend(&report.problem, "\nThe last calls:\n", log_.Last(kLastCallsShown));
  }
  report.summary = log_.Summary();
  report.calls = log_.calls();
  report.items_done = log_.items_done();
  report.items_refused = log_.items_refused();
  report.takeovers = log_.takeovers();
  return report;
}

}  // namespace

absl::StatusOr<FuzzReport> RunFuzz(const FuzzOptions& options) {
  // Text that is not UTF-8 is sent on purpose.
  pb::SetLogHandler(nullptr);
  Api api;
  for (const std::string& path : options.descriptors) RETURN_IF_ERROR(api.Load(path));
  return FuzzRun(options, &api).Run();
}

}  // namespace holdfast::testing
