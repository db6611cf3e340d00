// Adds a job and handles it: mail ENDPOINTS

#include <iostream>

#include "client/client.h"
#include "client/worker.h"

int main(int argc, char** argv) {
  holdfast::Client client({.endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400"});
  absl::Status status = client.Enqueue("mail", "anna").status();

  const auto send = [](const holdfast::WorkItem& item) {
    std::cout << "to " << item.job().body() << std::endl;
    return holdfast::Verdict::Done();
  };
  holdfast::Worker worker(&client, {.queues = {"mail"}, .parallel = 4, .jobs_max = 1}, send);
  if (status.ok()) status = worker.Run();

  if (!status.ok()) std::cerr << status.message() << std::endl;
  return status.ok() ? 0 : 1;
}
