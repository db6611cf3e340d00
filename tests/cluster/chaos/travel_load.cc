#include "tests/cluster/chaos/travel_load.h"

#include <cstddef>
#include <filesystem>
#include <iostream>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/batch_producer.h"
#include "tests/cluster/chaos/travel_audit.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/cluster/chaos/travel_worker.h"

namespace holdfast::testing {
namespace {

// The same jobs go round the queues for moves.
constexpr uint64_t kMovePoolJobs = 100;
constexpr uint32_t kMovedJobsPerSecond = 100;
constexpr size_t kChainsBeforeBackup = 60;

void CountJudgedTravels(const TravelHistory& history, const TravelCensus& census, uint64_t shards,
                        std::map<std::string, uint64_t>* checked) {
  uint64_t last_shard = 0;
  for (const auto& [step, story] : history.steps) {
    if (!step.name.starts_with(kChainKind) || story.job_ids.empty()) continue;
    ++(*checked)[kChainStepsChecked];
    const uint64_t shard = *story.job_ids.begin() % shards;
    if (std::exchange(last_shard, shard) != shard && step.number > 0) {
      ++(*checked)["chain steps: from another shard"];
    }
  }
  for (const auto& [name, batch] : history.batches) {
    if (batch.follow_ups.empty()) continue;
    ++(*checked)[kBatchesChecked];
    if (batch.is_cancelled) ++(*checked)["batches with a follow-up: cancelled"];
    if (!batch.members.empty()) (*checked)["batch members"] += batch.members.size();
  }
  for (const TravelCensus::Job& job : census.jobs) {
    if (job.step.name.starts_with(kMemberKind)) continue;
    ++(*checked)["travelling jobs found at the end"];
  }
}

}  // namespace

TravelLoad::TravelLoad(Options options)
    : options_(std::move(options)),
      random_(options_.seed),
      client_(options_.addresses, &stop_producers_) {}

absl::Status TravelLoad::Start() {
  for (const char* queue : AllTravelQueues()) RETURN_IF_ERROR(CreateQueue(queue));
  std::vector<std::string> pool(kMovePoolJobs);
  for (uint64_t i = 0; i < kMovePoolJobs; ++i) pool[i] = absl::StrCat(kMovedKind, i);
  is_pool_certain_ = StartTravellers(kMoveQueues[0], pool);
  StartRounds(absl::Milliseconds(200), [this](uint64_t round, Prng* random) {
    StartTravellers(kHopQueues[round % 2], {absl::StrCat(kChainKind, round)});
    if (random->Chance(1, 2)) return;
    StartTravellers(random->Chance(1, 4) ? kExpiringQueue : kOneAttemptQueues[random->Below(2)],
                    {absl::StrCat(kLetterKind, round)});
  });
  StartRounds(absl::Milliseconds(500), [this](uint64_t round, Prng* random) {
    ProduceBatch(absl::StrCat("batch-", round), &client_, random, &log_);
  });
  StartRounds(absl::Milliseconds(500), [this](uint64_t round, Prng*) { MovePool(round); });
  StartRounds(absl::Seconds(2),
              [this](uint64_t, Prng*) { Move(kDeadLetterQueue, "", kLettersChecked); });
  StartRounds(absl::Seconds(5), [this](uint64_t round, Prng* random) {
    JudgeBackup(round, random);
    stop_producers_.WaitFor(absl::Seconds(static_cast<int64_t>(random->Between(5, 25))));
  });
  for (const auto run : {&TravelWorker::RunUnaryCalls, &TravelWorker::RunStreams,
                         &TravelWorker::RunUnaryCalls, &TravelWorker::RunStreams}) {
    std::vector<std::string> addresses = options_.addresses;
    random_.Shuffle(&addresses);
    workers_.emplace_back([this, run, addresses, seed = random_.Next()] {
      TravelWorker worker(addresses, seed, &stop_workers_, &log_);
      (worker.*run)();
    });
  }
  return absl::OkStatus();
}

absl::Status TravelLoad::CreateQueue(const std::string& name) {
  v1::UpdateQueueRequest request;
  v1::Queue& queue = *request.mutable_queue();
  queue.set_name(name);
  queue.set_max_jobs(name == kNarrowQueue ? 2 : 1'000'000);
  *queue.mutable_retry_policy()->mutable_backoff_min() = ToProto(absl::Milliseconds(50));
  queue.mutable_retry_policy()->set_multiplier_percent(100);
  if (name == kOneAttemptQueues[0] || name == kOneAttemptQueues[1]) {
    queue.mutable_retry_policy()->set_max_attempts(1);
  }
  if (name != kDeadLetterQueue) queue.set_dead_letter_queue(kDeadLetterQueue);
  request.mutable_update_mask()->add_paths("*");
  return client_.Call(&v1::Holdfast::Stub::UpdateQueue, request).status();
}

void TravelLoad::StartRounds(absl::Duration pause, std::function<void(uint64_t, Prng*)> round) {
  producers_.emplace_back([this, pause, round = std::move(round), seed = random_.Next()] {
    Prng random(seed);
    for (uint64_t number = 1; !stop_producers_.WaitFor(pause); ++number) round(number, &random);
  });
}

bool TravelLoad::StartTravellers(const std::string& queue, const std::vector<std::string>& names) {
  const auto record = [&](int64_t micros) {
    log_.Record([&](TravelLog::Contents& log) {
      for (const std::string& name : names) log.history.started_micros[name] = micros;
    });
  };
  v1::EnqueueRequest request;
  request.set_queue(queue);
  request.set_request_id(MakeRequestId());
  for (const std::string& name : names) {
    v1::JobSpec* const job = request.add_jobs();
    job->set_body(BodyOfStep({name}));
    if (queue == kExpiringQueue) *job->mutable_ttl() = ToProto(absl::Seconds(1));
  }
  record(INT64_MAX);
  const auto answer = client_.Call(&v1::Holdfast::Stub::Enqueue, request);
  if (!answer.ok()) return false;
  for (const v1::EnqueueResult& result : answer->results()) {
    if (result.has_error()) return false;
  }
  record(NowMicros());
  return true;
}

bool TravelLoad::Move(const std::string& queue, const std::string& target, const char* kind) {
  manage::v1::StartTaskRequest start;
  start.set_request_id(MakeRequestId());
  manage::v1::TaskSpec& spec = *start.mutable_spec();
  spec.set_action(manage::v1::TASK_ACTION_MOVE);
  spec.set_queue(queue);
  spec.set_state(v1::JOB_STATE_READY);
  spec.set_target_queue(target);
  spec.set_to_origin(target.empty());
  spec.set_jobs_per_second(kMovedJobsPerSecond);
  auto task = client_.CallPath<manage::v1::Task>(absl::StrCat(kManageMethods, "StartTask"), start);
  while (task.ok() && task->state() == manage::v1::TASK_STATE_RUNNING &&
         !stop_producers_.WaitFor(absl::Milliseconds(200))) {
    manage::v1::GetTaskRequest get;
    get.set_id(task->id());
    task = client_.CallPath<manage::v1::Task>(absl::StrCat(kManageMethods, "GetTask"), get);
  }
  if (!task.ok()) return false;
  log_.Count(kind, task->changed_jobs());
  if (task->state() == manage::v1::TASK_STATE_FAILED) {
    log_.Report({kMoveEndRule, "it failed: " + task->ShortDebugString()});
  }
  return task->state() == manage::v1::TASK_STATE_DONE;
}

void TravelLoad::MovePool(uint64_t round) {
  const std::string target = kMoveQueues[round % kMoveQueues.size()];
  const std::string source = kMoveQueues[(round - 1) % kMoveQueues.size()];
  if (!Move(source, target, kMovedJobsChecked)) is_pool_certain_ = false;
  if (!is_pool_certain_) return;
  v1::GetQueueRequest request;
  request.set_name(target);
  const auto queue = client_.Call(&v1::Holdfast::Stub::GetQueue, request);
  if (!queue.ok()) return;
  log_.Count("moves counted at their end");
  if (queue->counts().ready() == kMovePoolJobs) return;
  is_pool_certain_ = false;
  log_.Report(
      {kMoveEndRule, absl::StrCat("after move ", round, ", ", target, " has ",
                                  queue->counts().ready(), " of ", kMovePoolJobs, " jobs")});
}

void TravelLoad::JudgeBackup(uint64_t round, Prng* random) {
  const std::string directory = absl::StrCat(options_.directory, "/backup", round);
  TravelAudit audit(options_.binary, directory);
  std::vector<std::string> addresses = options_.addresses;
  random->Shuffle(&addresses);
  // The steady load seldom has a job on its way at the moment of the cut.
  std::vector<std::string> chains(kChainsBeforeBackup);
  for (size_t i = 0; i < chains.size(); ++i) chains[i] = absl::StrCat(kChainKind, round, "-", i);
  StartTravellers(kHopQueues[round % 2], chains);
  const int64_t begin_micros = NowMicros();
  const absl::StatusOr<uint64_t> on_their_way = audit.BackUp(addresses);
  std::vector<Violation> found;
  if (!on_their_way.ok()) {
    std::cout << absl::StrCat("no backup: ", on_their_way.status().message(), "\n");
    log_.Count("backups that a fault interrupted");
  } else if (!stop_producers_.IsSet()) {
    const TravelHistory history = log_.Copy().history;
    const auto check = [&](const TravelCensus& census) {
      return CheckTravelPlaces(history, census, begin_micros);
    };
    const absl::StatusOr<TravelCensus> census = audit.AwaitCensusOfBackup(check);
    found = census.ok() ? check(*census) : std::vector<Violation>{{"", census.status().ToString()}};
    log_.Count(kBackupsChecked);
    log_.Count("backups restored: jobs on their way", *on_their_way);
    log_.Count("backups restored: jobs found", census.ok() ? census->jobs.size() : 0);
  }
  for (const Violation& one : found) {
    log_.Report({kBackupCutRule, absl::StrCat(directory, ": ", one.what)});
  }
  if (found.empty()) std::filesystem::remove_all(directory);
}

void TravelLoad::StopThreads() {
  stop_producers_.Set();
  stop_workers_.Set();
  for (std::thread& thread : std::exchange(producers_, {})) thread.join();
  for (std::thread& thread : std::exchange(workers_, {})) thread.join();
}

TravelLoad::Result TravelLoad::Finish(const std::vector<std::string>& addresses) {
  StopProducing();
  for (std::thread& thread : std::exchange(producers_, {})) thread.join();
  const auto check = [this](const TravelCensus& census) {
    return CheckFinishedTravels(log_.Copy().history, census);
  };
  const absl::StatusOr<TravelCensus> census =
      TravelAudit(options_.binary, options_.directory + "/last").AwaitCensus(addresses, check);
  StopThreads();
  const TravelLog::Contents log = log_.Copy();
  Result result = {log.checked, log.violations};
  if (!census.ok()) {
    result.violations.push_back({kOutboxEmptyRule, census.status().ToString()});
    return result;
  }
  const std::vector<Violation> found = check(*census);
  result.violations.insert(result.violations.end(), found.begin(), found.end());
  CountJudgedTravels(log.history, *census, options_.shards, &result.checked);
  return result;
}

}  // namespace holdfast::testing
