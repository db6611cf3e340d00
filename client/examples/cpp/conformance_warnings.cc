#include "client/examples/cpp/conformance_warnings.h"

#include <iostream>
#include <string>

#include "client/worker.h"
#include "nlohmann/json.hpp"

namespace holdfast::conformance {
namespace {

absl::Status EnqueueOne(Client& client, const nlohmann::json& task) {
  const EnqueueOptions options = {.delay = absl::Milliseconds(task.value("delay_ms", 0)),
                                  .ttl = absl::Milliseconds(task.value("ttl_ms", 0))};
  return client.Enqueue(task.value("queue", ""), task.dump(), options).status();
}

absl::Status CompleteOne(Client& client, const nlohmann::json& task) {
  const std::string follow_up = task.value("follow_up", "");
  const auto handler = [&follow_up](const WorkItem&) {
    return follow_up.empty() ? Verdict::Done() : Verdict::Done().Then(follow_up, "{}");
  };
  return Worker(&client, {.queues = {task.value("queue", "")}, .jobs_max = 1}, handler).Run();
}

}  // namespace

int ProvokeWarnings(Client& client) {
  absl::Status status = client.status();
  for (std::string line; status.ok() && std::getline(std::cin, line);) {
    const nlohmann::json task = nlohmann::json::parse(line);
    const bool works = task.value("work", false);
    status = works ? CompleteOne(client, task) : EnqueueOne(client, task);
    nlohmann::json event = {{"event", works ? "done" : "added"}, {"n", task["n"]}};
    if (IsRejectedWarning(status)) {
      event["event"] = "rejected";
      event["reason"] = DetailsOf(status).reason;
      event["message"] = std::string(status.message());
      status = absl::OkStatus();
    }
    if (status.ok()) std::cout << event.dump() << std::endl;
  }
  if (!status.ok()) std::cerr << status.message() << '\n';
  return status.ok() ? 0 : 1;
}

}  // namespace holdfast::conformance
