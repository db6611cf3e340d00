#include "tests/cluster/chaos/library_workers.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/worker.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kJobTakes = absl::Milliseconds(50);
constexpr absl::Duration kLookAtBacklogEvery = absl::Milliseconds(200);
constexpr int kJobsPerCall = 100;

// All addresses, this one first.
std::string EndpointsFrom(std::vector<std::string> addresses, size_t first) {
  std::rotate(addresses.begin(), addresses.begin() + static_cast<std::ptrdiff_t>(first),
              addresses.end());
  return absl::StrJoin(addresses, ",");
}

}  // namespace

struct LibraryWorkers::Post {
  std::string queue;
  std::unique_ptr<holdfast::Client> producers_client;
  std::unique_ptr<holdfast::Client> workers_client;
  std::unique_ptr<Worker> worker;
  std::atomic<uint64_t> enqueued{0};
  std::atomic<uint64_t> handled{0};
  std::vector<int64_t> handled_micros;  // by the worker's only handler thread
  absl::Status ended;
  std::thread producing;
  std::thread working;
};

LibraryWorkers::LibraryWorkers(const std::vector<std::string>& addresses) {
  for (size_t i = 0; i < addresses.size(); ++i) {
    Post* const post = posts_.emplace_back(std::make_unique<Post>()).get();
    post->queue = absl::StrCat("library-", i);
    holdfast::Client::Options options;
    options.endpoint = EndpointsFrom(addresses, i);
    post->producers_client = std::make_unique<holdfast::Client>(options);
    post->workers_client = std::make_unique<holdfast::Client>(options);
    Worker::Options work;
    work.queues = {post->queue};
    work.give_up = absl::Hours(1);
    post->worker = std::make_unique<Worker>(post->workers_client.get(), std::move(work),
                                            [this, post](const WorkItem&) {
                                              post->handled_micros.push_back(NowMicros());
                                              post->handled.fetch_add(1);
                                              stop_.WaitFor(kJobTakes);
                                              return holdfast::Verdict::Done();
                                            });
    post->producing = std::thread([this, post] { Produce(post); });
    post->working = std::thread([this, post] { Work(post); });
  }
}

LibraryWorkers::~LibraryWorkers() { Stop(); }

// A call that fails leaves the backlog, which outlasts any pause that is allowed.
void LibraryWorkers::Produce(Post* post) {
  while (!stop_.IsSet()) {
    if (post->enqueued.load() >= post->handled.load() + kBacklog) {
      stop_.WaitFor(kLookAtBacklogEvery);
      continue;
    }
    v1::EnqueueRequest request;
    request.set_queue(post->queue);
    for (int i = 0; i < kJobsPerCall; ++i) request.add_jobs()->set_body("job");
    if (post->producers_client->Call(&v1::Holdfast::Stub::Enqueue, request).ok()) {
      post->enqueued.fetch_add(kJobsPerCall);
    }
  }
}

void LibraryWorkers::Work(Post* post) { post->ended = post->worker->Run(); }

void LibraryWorkers::Stop() {
  stop_.Set();
  for (const auto& post : posts_) post->worker->Stop();
  for (const auto& post : posts_) {
    post->producing.join();
    post->working.join();
    failure_.Update(post->ended);
    handled_micros_.push_back(std::move(post->handled_micros));
  }
  posts_.clear();
}

}  // namespace holdfast::testing
