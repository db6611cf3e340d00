// The C++ program for the conformance suite in tests/clients.

#include <csignal>
#include <cstdio>
#include <iostream>
#include <stdexcept>
#include <string>

#include "absl/synchronization/notification.h"
#include "client/client.h"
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

holdfast::Verdict Handle(const holdfast::WorkItem& item) {
  const std::string& task = item.job().body();
  const std::string kind = Field(task, "kind");
  Say("start", task);
  const int ms = kind == "slow" ? 3000 : std::stoi(Field(task, "ms"));
  absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(ms));
  const bool fails = kind == "poison" || (kind == "fail_once" && item.job().attempts() == 1);
  Say(fails ? "failed" : "done", task);
  if (fails) throw std::runtime_error(kind);
  return holdfast::Verdict::Done();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  holdfast::Client client({.endpoint = argv[2], .timeout = absl::Seconds(60)});
  if (std::string(argv[1]) == "work") {
    holdfast::Worker worker(&client, {.queues = {argv[3]}, .parallel = 8}, Handle);
    running_worker = &worker;
    std::signal(SIGTERM, [](int) { running_worker->Stop(); });
    return worker.Run().ok() ? 0 : 1;
  }
  for (std::string task; std::getline(std::cin, task);) {
    if (client.Enqueue(argv[3], task).ok()) Say("added", task);
  }
  return 0;
}
