// Handles jobs until SIGTERM: worker QUEUE...

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <exception>
#include <iostream>
#include <mutex>
#include <queue>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "nodes.h"

namespace {

std::mutex mutex;  // Guards the variables below.
std::condition_variable_any changed;
std::queue<pb::Job> waiting;
std::set<std::string> held;  // Each lease, until its Delete or Fail has returned.
bool stop = false;

// Put your work here. It may block, and an exception fails the job.
void Handle(const pb::Job& job) {
  std::cout << "started " + job.id() + "\n" << std::flush;
  std::this_thread::sleep_for(std::chrono::seconds(std::stoi(job.body())));
  std::cout << "finished " + job.id() + "\n" << std::flush;
}

grpc::Status HandleAndSettle(pb::JobQueue::Stub& queue, const pb::Job& job) {
  const auto settle = [&](auto method, auto request, auto response) {
    request.set_lease(job.lease());
    std::unique_lock lock(mutex);
    request.set_last(stop);
    lock.unlock();
    return Call(queue, method, request, &response);
  };
  try {
    Handle(job);
  } catch (const std::exception& error) {
    std::string text = error.what();  // It must be valid UTF-8, so keep only ASCII.
    std::ranges::replace_if(
        text, [](unsigned char byte) { return byte > 127; }, '?');
    pb::FailRequest request;
    request.set_error(text);
    return settle(&pb::JobQueue::Stub::Fail, request, pb::FailResponse());
  }
  return settle(&pb::JobQueue::Stub::Delete, pb::DeleteRequest(), pb::DeleteResponse());
}

// One slot's thread. After `done`, it still runs the jobs that are waiting.
void RunSlot(std::stop_token done, pb::JobQueue::Stub* queue) {
  std::unique_lock lock(mutex);
  while (changed.wait(lock, done, [] { return !waiting.empty(); })) {
    const pb::Job job = std::move(waiting.front());
    waiting.pop();
    lock.unlock();
    if (const grpc::Status status = HandleAndSettle(*queue, job); !status.ok()) {
      const bool late = status.error_code() == grpc::ABORTED;
      std::cerr << (late ? "too late: " : "rejected: ") + status.error_message() + "\n";
    }
    lock.lock();
    held.erase(job.lease());
    changed.notify_all();
  }
}

// Reads one Reserve call to its end, and stores the call's name in the request.
grpc::Status Read(pb::JobQueue::Stub& queue, pb::ReserveRequest& request) {
  grpc::ClientContext context;
  AddToken(context);
  const auto responses = queue.Reserve(&context, request);
  const auto cancel_at_stop = [&](std::stop_token ended) {
    // A call without a name cannot be taken over, so it stays open for its jobs.
    const auto due = [&] { return stop && (!request.previous_call().empty() || held.empty()); };
    std::unique_lock lock(mutex);
    if (changed.wait(lock, ended, due)) context.TryCancel();
  };
  std::jthread canceller;
  for (pb::ReserveResponse response; responses->Read(&response);) {
    const std::lock_guard lock(mutex);
    request.set_previous_call(response.call());
    for (pb::Job& job : *response.mutable_jobs()) {
      held.insert(job.lease());
      waiting.push(std::move(job));
    }
    changed.notify_all();
    // A cancel before the first response would lose the call's name.
    if (!request.stopping() && !canceller.joinable()) canceller = std::jthread(cancel_at_stop);
  }
  return responses->Finish();
}

// Each call takes over from the one before. The last one gets no jobs, and waits for the held ones.
grpc::Status Work(pb::JobQueue::Stub& queue, pb::ReserveRequest request) {
  std::unique_lock lock(mutex);
  while (!stop || !request.previous_call().empty()) {
    request.mutable_leases()->Assign(held.begin(), held.end());
    request.set_stopping(stop);
    lock.unlock();
    const grpc::Status status = Read(queue, request);
    if (IsFinal(status)) return status;
    lock.lock();
    if (request.stopping() && (status.ok() || held.empty())) break;
    if (stop && !request.stopping()) continue;
    lock.unlock();
    PauseAfter(status);
    lock.lock();
  }
  return grpc::Status::OK;
}

// Call this before any other thread starts, so that they all block the signal.
void WatchSigterm() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([signals] {
    int number = 0;
    sigwait(&signals, &number);
    const std::lock_guard lock(mutex);
    stop = true;
    changed.notify_all();
  }).detach();
}

}  // namespace

int main(int argc, char** argv) {
  WatchSigterm();
  const auto queue = Connect();
  pb::ReserveRequest request;
  request.mutable_queues()->Add(argv + 1, argv + argc);
  request.set_slots(std::max(1, std::stoi(Setting("QUEUE_SLOTS", "1"))));
  std::vector<std::jthread> slots;  // Its destructor waits for the handlers.
  while (slots.size() < request.slots()) slots.emplace_back(RunSlot, queue.get());
  const grpc::Status end = Work(*queue, request);
  if (!end.ok()) std::cerr << "rejected: " + end.error_message() + "\n";
  return end.ok() ? 0 : 1;
}
