// The C++ program for the conformance suite in tests/clients.

#include <pthread.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <new>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/synchronization/notification.h"
#include "client/client.h"
#include "client/examples/cpp/conformance_endings.h"
#include "client/examples/cpp/conformance_features.h"
#include "client/examples/cpp/conformance_warnings.h"
#include "client/worker.h"

namespace {

holdfast::Worker* running_worker = nullptr;

std::string Field(const std::string& task, const std::string& name) {
  const size_t begin = task.find_first_not_of(": \"", task.find(':', task.find('"' + name + '"')));
  return task.substr(begin, task.find_first_of("\",}", begin) - begin);
}

void Say(const char* event, const std::string& task) {
  std::printf("{\"event\": \"%s\", \"n\": %s}\n", event, Field(task, "n").c_str());
  std::fflush(stdout);
}

// Has the kinds of tests/clients/endings.py.
void Misbehave(const std::string& kind, const holdfast::WorkItem& item) {
  if (kind == "hang") absl::Notification().WaitForNotification();
  while (kind == "give_up" && !item.cancelled()) {
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
  }
  if (kind == "garbled") throw std::runtime_error("garbled \xff" + std::string(80 << 20, 'x'));
  if (kind == "exit_thread") pthread_exit(nullptr);
  if (kind == "throw") throw 7;
  if (kind == "throw_text") throw "plain text";
  if (kind == "throw_status") throw absl::NotFoundError("no such user");
  if (kind == "no_memory") throw std::bad_alloc();
  if (kind != "caused") return;
  try {
    throw std::out_of_range("inner");
  } catch (const std::out_of_range&) {
    std::throw_with_nested(std::runtime_error("outer"));
  }
}

holdfast::Verdict Handle(const holdfast::WorkItem& item) {
  const std::string& task = item.job().body();
  const std::string kind = Field(task, "kind");
  std::printf("{\"event\": \"start\", \"n\": %s, \"attempt\": %u}\n", Field(task, "n").c_str(),
              item.job().attempts());
  std::fflush(stdout);
  Misbehave(kind, item);
  if (kind == "no_reason") return holdfast::Verdict::Failed();
  const int ms = kind == "slow" ? 3000 : std::stoi(Field(task, "ms"));
  absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(ms));
  const bool fails = kind == "poison" || (kind == "fail_once" && item.job().attempts() == 1);
  Say(fails ? "failed" : "done", task);
  if (fails) throw std::runtime_error(kind);
  return holdfast::Verdict::Done();
}

holdfast::Verdict Hoard(const holdfast::WorkItem& item) {
  std::vector<char> memory(20 << 20);
  volatile char* const bytes = memory.data();  // The compiler must not drop the writes.
  for (size_t at = 0; at < memory.size(); at += 4096) bytes[at] = 1;
  Say("held", item.job().body());
  const std::string kind = Field(item.job().body(), "kind");
  if (kind == "fail") throw std::runtime_error(kind);
  if (kind == "program" && std::system("conformance-program") != 0) throw std::runtime_error(kind);
  return kind == "snooze" ? holdfast::Verdict::Snooze(absl::Hours(1)) : holdfast::Verdict::Done();
}

void SayDefaults(const holdfast::Worker::Options& options) {
  const bool has_timeout = options.job_timeout != absl::InfiniteDuration();
  std::cout << R"({"event": "defaults", "own_sigterm": true, "timeout_s": )"
            << (has_timeout ? absl::ToInt64Seconds(options.job_timeout) : 0) << "}" << std::endl;
}

int Cycle(holdfast::Client& client) {
  for (std::string task; std::getline(std::cin, task);) {
    const std::string queue = Field(task, "queue");
    if (!client.Enqueue(queue, task).ok()) return 1;
    auto reserved = client.Reserve(queue);
    if (!reserved.ok()) return 1;
    std::optional<holdfast::JobHandle>& job = *reserved;
    if (!job.has_value() || !job->Delete().ok()) return 1;
    Say("done", task);
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const std::string role = argv[1];
  if (role == "pair") return 4;  // The library has no concurrency for each queue.
  absl::StatusOr<holdfast::Client::Options> settings =
      std::string(argv[2]) == "environment" ? holdfast::Client::Options::FromEnvironment()
                                            : holdfast::Client::Options{.endpoint = argv[2]};
  if (!settings.ok()) {
    std::cerr << settings.status().message() << '\n';
    return 1;
  }
  settings->timeout = absl::Seconds(60);
  holdfast::Client client(*settings);
  if (role == "cycle") return Cycle(client);
  if (role == "drive") return holdfast::conformance::Drive(client, argv[3]);
  if (role == "warn") return holdfast::conformance::ProvokeWarnings(client);
  if (role == "unique") {
    const auto job = client.EnqueueWithResult(argv[3], "", {.dedup_key = "key"});
    if (!job.ok()) return 1;
    std::cout << "{\"id\": " << job->id << ", \"duplicate\": " << std::boolalpha << job->duplicate
              << "}\n";
    return 0;
  }
  if (role != "enqueue") {
    holdfast::Worker::Options options = {.queues = {argv[3]}, .parallel = 8};
    if (role == "hurry") options.job_timeout = absl::Seconds(2);
    options.timeout_grace = absl::Milliseconds(500);
    holdfast::Worker::Handler handler = Handle;
    if (role == "serve") {
      options.parallel = 32;
      options.middleware = holdfast::conformance::Surround;
      handler = holdfast::conformance::Serve;
    } else if (role == "plain") {
      options = {.queues = {argv[3]}};
      handler = holdfast::conformance::Serve;
      SayDefaults(options);
    } else if (role == "hoard") {
      options = {.queues = {argv[3]}};
      handler = Hoard;
    } else if (role == "endings") {
      options = holdfast::conformance::EndingsOptions(argv[3]);
      handler = holdfast::conformance::ActOutEnding;
    }
    holdfast::Worker worker(&client, options, handler);
    running_worker = &worker;
    std::signal(SIGTERM, [](int) { running_worker->Stop(); });
    const absl::Status status = worker.Run();
    if (!status.ok()) std::cerr << status.message() << '\n';
    if (worker.stuck() > 0) std::_Exit(1);
    return status.ok() ? 0 : 1;
  }
  for (std::string task; std::getline(std::cin, task);) {
    if (client.Enqueue(argv[3], task).ok()) Say("added", task);
  }
  return 0;
}
