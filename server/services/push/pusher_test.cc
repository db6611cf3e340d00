// A pusher on a whole engine under simulated time, with receivers that the test scripts.

#include "server/services/push/pusher.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/subscriber_gate.h"

namespace holdfast {
namespace {

class PusherTest : public ::testing::Test, private PushSender {
 protected:
  static constexpr int64_t kMilli = 1000;
  static constexpr int64_t kSecond = 1'000'000;

  struct Request {
    std::string to;
    std::string body;
    LeaseRef lease;
    uint32_t tries = 0;
    int64_t micros = 0;
  };
  struct Reply {
    PushAnswer answer = {.status_code = 200};
    int64_t micros = kMilli;
  };

  PusherTest() : node_({.overlay_bytes_max = 1 << 30}) {
    settings_.subscribers = {{.name = "a", .url = "a"}};
    options_.retry = {.max_attempts = 3, .backoff_min = Seconds(1), .backoff_max = Seconds(1)};
    options_.keep_finished = Seconds(100'000);
    Boot();
  }
  ~PusherTest() override { node_.Crash(); }

  static LogDuration Seconds(int64_t n) { return LogDuration::Seconds(n); }
  static Reply Status(uint32_t code) { return {.answer = {.status_code = code}}; }

  void Boot() {
    node_.Start();
    pusher_ = std::make_unique<Pusher>(node_.shard().works(), &node_.router(),
                                       static_cast<PushSender*>(this));
    pusher_->Start();
    Run(0);
  }
  void AddB() { settings_.subscribers.push_back({.name = "b", .url = "b"}); }
  void Configure(const std::string& queue = "q") {
    const std::string bytes = EncodePushSettings(settings_);
    Do(ConfigureQueueCommand{
        .queue = queue, .options = options_, .fields = kAllQueueOptionFields, .push = bytes});
  }
  void Do(CommandBody command) {
    const Answer<ExecuteResult> answer = node_.Execute(std::move(command));
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  JobId Put(const std::string& body = "x", const JobSpec& spec = {}) {
    return node_.Enqueued(node_.Enqueue("q", body, spec));
  }
  // Their bodies count from 0.
  void PutMany(size_t jobs, const JobSpec& spec = {}, const std::string& queue = "q") {
    for (size_t i = 0; i < jobs; ++i) node_.Enqueue(queue, absl::StrCat(i), spec);
    Run(0);
  }
  void Run(int64_t micros) { node_.events().RunFor(micros); }
  void StepDown() {
    node_.OnLoop([this] { node_.log().StopLeading(absl::UnavailableError("another node leads")); });
  }
  void Lead() {
    node_.OnLoop([this] { node_.log().Lead(); });
  }

  JobView View(JobId job) {
    const Answer<QueryResult> answer = node_.Ask(
        JobQuery{.job = job, .failures_max = 5, .with_finished = true, .with_note = true});
    return node_.Await(answer).jobs.at(0);
  }
  PushReport Report(JobId job, const std::string& queue = "") {
    const Answer<PushReport> answer;
    ReadPushReport(&node_.router(), job, queue, answer.Done());
    return node_.Await(answer);
  }
  OutcomeCode Ack(LeaseRef lease, const std::string& subscriber = "") {
    const Answer<ExecuteResult> answer;
    AcknowledgePush(&node_.router(), {.lease = lease, .subscriber = subscriber}, answer.Done());
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    return answer->outcome.code;
  }
  uint64_t Count(JobState state, const std::string& queue = "q") {
    const QueueRecord* const record = node_.shard().machine().FindQueue(queue);
    return record == nullptr ? 0 : record->counts[static_cast<int>(state)];
  }
  uint64_t Left() {
    return Count(JobState::kReady) + Count(JobState::kDelayed) + Count(JobState::kReserved) +
           Count(JobState::kBuried);
  }
  size_t SentTo(const std::string& to) const {
    return static_cast<size_t>(std::ranges::count(requests_, to, &Request::to));
  }
  std::string Bodies() const {
    std::string bodies;
    for (const Request& request : requests_) bodies += request.body;
    return bodies;
  }

  PushSettings settings_;
  QueueOptions options_;
  std::function<Reply(const Request&)> receiver_ = [](const Request&) { return Reply(); };
  std::vector<Request> requests_;
  std::map<std::string, uint32_t> in_flight_;
  uint32_t most_in_flight_ = 0;  // to one subscriber
  std::unique_ptr<Pusher> pusher_;
  TestNode node_;

 private:
  void Send(PushAttempt attempt, PushAnswered done) override {
    const Request request = {.to = attempt.settings->subscribers[attempt.subscriber].name,
                             .body = std::string(DecodePayload(attempt.payload.bytes)->body),
                             .lease = {attempt.job.id, attempt.job.token},
                             .tries = attempt.tries,
                             .micros = node_.loop().MonotonicMicros()};
    requests_.push_back(request);
    most_in_flight_ = std::max(most_in_flight_, ++in_flight_[request.to]);
    const Reply reply = receiver_(request);
    node_.loop().RunAt(request.micros + reply.micros,
                       [this, to = request.to, reply, done = std::move(done)]() mutable {
                         --in_flight_[to];
                         std::move(done)(reply.answer);
                       });
  }
};

TEST_F(PusherTest, LogsNothingUnlessThereIsAJobToPush) {
  const LogIndex unused = node_.log().last();
  Run(100 * kSecond);
  EXPECT_EQ(node_.log().last(), unused);
  Configure();
  const LogIndex idle = node_.log().last();
  EXPECT_LT(node_.events().RunFor(1000 * kSecond), 10);
  EXPECT_EQ(node_.log().last(), idle);
}

TEST_F(PusherTest, SuccessFinishesTheJobWithItsResult) {
  receiver_ = [](const Request&) {
    return Reply{.answer = {.status_code = 202, .text = "[1]", .is_json = true}};
  };
  Configure();
  const JobId job = Put();
  Run(2 * kMilli);
  const JobView view = View(job);
  EXPECT_EQ(view.job.ending, Ending::kDone);
  const JobNote note = view.note.value_or(JobNote());
  EXPECT_EQ(note.result, ResultKind::kJson);
  EXPECT_EQ(note.value, "[1]");
  EXPECT_EQ(note.worker, "a");
  EXPECT_EQ(Report(job).statuses.at(0).status_code, 202u);
  EXPECT_EQ(Report(job, "other").found.code, OutcomeCode::kJobNotFound);
  EXPECT_EQ(pusher_->Snapshot().jobs_done, 1u);
  EXPECT_EQ(pusher_->Snapshot().jobs_held, 0u);
}

TEST_F(PusherTest, OnlyTheFailingSubscriberIsRetriedAlsoAfterAKickAndARestart) {
  receiver_ = [](const Request& request) {
    if (request.to == "a" || request.tries > 3) return Reply();
    return Reply{.answer = {.status_code = 500, .text = "boom"}};
  };
  AddB();
  Configure();
  const JobId job = Put();
  Run(10 * kSecond);
  const JobView view = View(job);
  EXPECT_EQ(view.job.buried_reason, BuriedReason::kAttemptsExhausted);
  ASSERT_EQ(view.failures.size(), 3u);
  EXPECT_EQ(view.failures[2].message, "HTTP 500 from b: boom");
  EXPECT_GE(requests_.at(2).micros - requests_.at(1).micros, kSecond);
  node_.Flush();
  node_.Crash();
  Boot();
  Do(KickJobsCommand{.jobs = {job}});
  Run(kSecond);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(SentTo("a"), 1u);
  EXPECT_EQ(SentTo("b"), 4u);
}

TEST_F(PusherTest, SimultaneousFailuresAreAllRecorded) {
  receiver_ = [](const Request&) { return Status(400); };
  for (const char* const name : {"b", "c", "d"}) {
    settings_.subscribers.push_back({.name = name, .url = name});
  }
  options_.retry.max_attempts = 1;
  Configure();
  const JobId job = Put();
  Run(kSecond);
  EXPECT_EQ(View(job).failures.size(), 4u);
  EXPECT_EQ(View(job).job.state, JobState::kBuried);
}

TEST_F(PusherTest, CrashRepeatsOnlyThePushInFlight) {
  receiver_ = [](const Request& request) {
    return Reply{.micros = request.to == "a" ? kMilli : 5 * kSecond};
  };
  AddB();
  Configure();
  const JobId job = Put();
  Run(2 * kMilli);
  node_.Crash();
  Boot();
  Run(6 * kSecond);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(View(job).job.failures, 0u);
  EXPECT_EQ(SentTo("a"), 1u);
  EXPECT_EQ(SentTo("b"), 2u);
}

TEST_F(PusherTest, AnswerIsLoggedAfterALossOfLeadership) {
  receiver_ = [](const Request&) { return Reply{.micros = kSecond}; };
  Configure();
  const JobId job = Put();
  StepDown();
  Run(2 * kSecond);
  EXPECT_TRUE(pusher_->Snapshot().subscribers.empty());
  Lead();
  Run(kSecond);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  Put();
  EXPECT_EQ(requests_.size(), 2u);
}

TEST_F(PusherTest, StopSettlesWhatWasSentAndLeavesNoTraceOnTheRest) {
  settings_.concurrency = 2;
  Configure();
  PutMany(200);
  Run(20 * kMilli + 500);
  ASSERT_GT(Count(JobState::kReserved), 2u);
  const size_t sent = requests_.size();
  bool is_drained = false;
  pusher_->Stop([&] { is_drained = true; });
  Run(0);
  EXPECT_FALSE(is_drained);
  Run(kMilli);
  EXPECT_TRUE(is_drained);
  EXPECT_EQ(requests_.size(), sent);
  EXPECT_EQ(Count(JobState::kReady), 200 - sent);
  EXPECT_EQ(View(JobId(sent + 1)).job.attempts, 0u);
}

TEST_F(PusherTest, StopEndsWithoutALeader) {
  Configure();
  Put();
  StepDown();
  bool is_drained = false;
  pusher_->Stop([&] { is_drained = true; });
  Run(30 * kSecond);
  EXPECT_TRUE(is_drained);
}

TEST_F(PusherTest, LeaseOutlastsRequestsAndTheWaitForASlot) {
  receiver_ = [](const Request& request) {
    return Reply{.micros = request.to == "a" ? kMilli : 95 * kSecond};
  };
  AddB();
  settings_.timeout = Seconds(100);
  settings_.concurrency = 1;
  options_.default_lease = Seconds(1);
  Configure();
  PutMany(4);
  Run(400 * kSecond);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(requests_.size(), 8u);
  EXPECT_EQ(View(JobId(4)).job.attempts, 1u);
}

TEST_F(PusherTest, UnicastGoesToTheNextSubscriberAtOnce) {
  receiver_ = [](const Request& request) { return Status(request.to == "a" ? 500 : 200); };
  AddB();
  settings_.mode = PushMode::kUnicast;
  Configure();
  PutMany(100);
  Run(50 * kMilli);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(SentTo("b"), 100u);
  EXPECT_GT(SentTo("a"), 20u);
  EXPECT_LT(SentTo("a"), 80u);
}

TEST_F(PusherTest, HoldStopsRequestsAndReservesAndOutlastsNewSettings) {
  receiver_ = [this](const Request&) {
    if (requests_.size() > 1) return Reply();
    return Reply{.answer = {.status_code = 429, .retry_after = Seconds(20)}};
  };
  Configure();
  Put();
  Run(kSecond);
  const JobId later = Put();
  settings_.concurrency = 5;
  Configure();
  // A pause that runs out is no resume.
  Do(PauseQueueCommand{.queue = "q", .duration = LogDuration::Millis(10)});
  Run(18 * kSecond);
  EXPECT_EQ(requests_.size(), 1u);
  EXPECT_EQ(View(later).job.token, LeaseToken());
  const SubscriberView shown = pusher_->Snapshot().subscribers.at(0);
  EXPECT_EQ(shown.condition, SubscriberCondition::kOnHold);
  EXPECT_EQ(shown.reason, "HTTP 429");
  EXPECT_EQ(shown.requests.throttled, 1u);
  Run(2 * kSecond);
  EXPECT_EQ(Left(), 0u);
}

TEST_F(PusherTest, ResumeSendsTheJobsThatAHoldHasDelayed) {
  bool is_held = true;
  receiver_ = [&](const Request& request) {
    if (request.to == "b" || !is_held) return Reply();
    return Reply{.answer = {.status_code = 503, .retry_after = Seconds(3600)}};
  };
  for (const bool has_b : {false, true}) {
    if (has_b) AddB();
    is_held = true;
    requests_.clear();
    Configure();
    PutMany(600);
    JobSpec later;
    later.delay = Seconds(3000);
    const JobId delayed = Put("later", later);
    Run(600 * kSecond);
    EXPECT_EQ(SentTo("a"), 1u);
    is_held = false;
    Do(PauseQueueCommand{.queue = "q", .duration = {}});
    Run(4 * kSecond);
    EXPECT_EQ(Left(), 1u);
    EXPECT_EQ(SentTo("a"), 601u);
    EXPECT_EQ(SentTo("b"), has_b ? 600u : 0u);
    EXPECT_EQ(View(delayed).job.state, JobState::kDelayed);
    Do(DeleteJobCommand{.jobs = {delayed}});
  }
}

TEST_F(PusherTest, ResumeReachesTheJobsOfAnEarlierLeaderAndRenewsNoAttempts) {
  receiver_ = [](const Request& request) {
    if (request.to == "b") return Reply();
    return Reply{.answer = {.status_code = 503, .retry_after = Seconds(3600)}};
  };
  AddB();
  Configure();
  const JobId job = Put();
  Run(10 * kSecond);
  StepDown();
  Lead();
  Run(10 * kSecond);
  EXPECT_EQ(SentTo("a"), 1u);
  Do(PauseQueueCommand{.queue = "q", .duration = {}});
  Run(2 * kSecond);
  EXPECT_EQ(SentTo("a"), 2u);
  EXPECT_EQ(Report(job).statuses.at(0).failures, 2u);
}

TEST_F(PusherTest, SerialServerSeesNoRepeatFromTwoQueuesANewUrlOrANewLeader) {
  settings_.timeout = Seconds(10);
  int64_t busy_until = 0;
  receiver_ = [&](const Request& request) {
    busy_until = std::max(busy_until, request.micros) + 4 * kSecond;
    EXPECT_LT(busy_until - request.micros, 10 * kSecond) << request.to << " " << request.body;
    return Reply{.micros = busy_until - request.micros};
  };
  settings_.subscribers = {{.name = "a", .url = "http://app/a"}};
  Configure();
  PutMany(20);
  Run(17 * kSecond);
  StepDown();
  Lead();
  Run(20 * kSecond);
  settings_.subscribers = {{.name = "a", .url = "http://app/new"}};
  Configure();
  Run(10 * kSecond);
  settings_.subscribers = {{.name = "c", .url = "http://app/c"}};
  Configure("other");
  PutMany(5, {}, "other");
  Run(80 * kSecond);
  EXPECT_EQ(SentTo("c"), 5u);
  Run(40 * kSecond);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(requests_.size(), 25u);
}

TEST_F(PusherTest, JobsThatHangDoNotKeepOthersOut) {
  settings_.timeout = Seconds(10);
  receiver_ = [](const Request& request) {
    if (request.body != "hang") return Reply{.micros = 100 * kMilli};
    return Reply{.answer = {}, .micros = 10 * kSecond};
  };
  options_.retry = {.backoff_min = LogDuration::Millis(10), .backoff_max = LogDuration::Millis(10)};
  for (const auto& [hanging, seconds] : std::map<size_t, int64_t>{{1, 3}, {4, 15}, {12, 25}}) {
    Configure();
    for (size_t i = 0; i < hanging; ++i) Put("hang");
    PutMany(50);
    Run(seconds * kSecond);
    EXPECT_EQ(Left(), hanging);
    Do(DeleteQueueCommand{.queue = "q"});
    Run(20 * kSecond);
  }
}

TEST_F(PusherTest, ReceiverThatIsDownGetsFewRequestsAndHoldsUpNoOther) {
  bool is_down = true;
  receiver_ = [&](const Request& request) {
    return request.to == "b" && is_down ? Reply{.answer = {.text = "refused"}} : Reply();
  };
  AddB();
  Configure();
  PutMany(400);
  Run(100 * kMilli);
  EXPECT_EQ(SentTo("a"), 400u);
  Run(60 * kSecond);
  EXPECT_LT(SentTo("b"), 45u);
  const SubscriberView shown = pusher_->Snapshot().subscribers.at(1);
  EXPECT_EQ(shown.condition, SubscriberCondition::kDown);
  EXPECT_EQ(shown.reason, "refused");
  EXPECT_GE(shown.down_for, Seconds(60));
  is_down = false;
  Run(100 * kSecond);
  EXPECT_EQ(Count(JobState::kBuried), 0u);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(SentTo("a"), 400u);
}

TEST_F(PusherTest, JobsThatWaitForAReceiverLeaveTheRateToAnother) {
  bool is_down = true;
  receiver_ = [&](const Request& request) {
    return Status(request.to == "b" && is_down ? 0 : 200);
  };
  AddB();
  options_.retry.max_attempts = 0;
  options_.max_rate = {.jobs = 10, .burst = 1, .period = Seconds(1)};
  Configure();
  PutMany(200);
  // The rate needs 20 s. Only b's probes take further tokens, and a refund gains none.
  Run(19 * kSecond);
  EXPECT_LT(SentTo("a"), 200u);
  Run(4 * kSecond);
  EXPECT_EQ(SentTo("a"), 200u);
  is_down = false;
  Run(90 * kSecond);
  EXPECT_EQ(Left(), 0u);
}

TEST_F(PusherTest, ProbesGoOnWhenAllJobsAreOnTheirLastRetry) {
  receiver_ = [](const Request& request) { return Status(request.tries == 1 ? 0 : 200); };
  options_.retry.max_attempts = 2;
  Configure();
  PutMany(SubscriberGate::kMissesToTrip);
  Run(100 * kMilli);
  ASSERT_EQ(pusher_->Snapshot().subscribers.at(0).condition, SubscriberCondition::kDown);
  Run(5 * kSecond);
  EXPECT_EQ(Left(), 0u);
}

TEST_F(PusherTest, ProbesPassOverJobsThatAlwaysFail) {
  receiver_ = [](const Request& request) { return Status(request.body == "good" ? 200 : 0); };
  options_.retry.max_attempts = 0;
  Configure();
  PutMany(15);
  for (const int64_t quiet : {31, 7, 100, 600}) {
    Run(quiet * kSecond);
    const JobId good = Put("good");
    Run(kSecond);
    EXPECT_EQ(View(good).job.ending, Ending::kDone) << quiet;
  }
}

TEST_F(PusherTest, SlowReceiverHoldsUpNoOtherSubscriberOrQueue) {
  receiver_ = [](const Request& request) {
    return Reply{.micros = request.to == "b" ? 2 * kSecond : kMilli};
  };
  AddB();
  Configure();
  settings_.subscribers = {{.name = "c", .url = "c"}};
  Configure("other");
  PutMany(500);
  PutMany(100, {}, "other");
  Run(100 * kMilli);
  EXPECT_EQ(SentTo("a"), 500u);
  EXPECT_EQ(SentTo("c"), 100u);
  EXPECT_LT(pusher_->Snapshot().jobs_held, 300u);
  Run(60 * kSecond);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(requests_.size(), 1100u);
  EXPECT_EQ(most_in_flight_, 32u);
}

TEST_F(PusherTest, SubscriberThatHangsDoesNotDelayTheRetriesOfAnother) {
  receiver_ = [](const Request& request) {
    if (request.to == "b") return Reply{.micros = 9 * kSecond};
    return Status(request.tries == 1 ? 500 : 200);
  };
  AddB();
  Configure();
  const JobId job = Put();
  Run(2 * kSecond);
  EXPECT_EQ(Report(job).statuses.at(0).state, SubscriberState::kDone);
}

TEST_F(PusherTest, SlotsStayFullWhileCommitsAreSlowAndATenthFails) {
  Prng prng(7);
  int64_t busy_micros = 0;
  receiver_ = [&](const Request&) {
    const uint64_t lot = prng.Below(20);
    const Reply reply = lot == 0   ? Reply{.answer = {}, .micros = 50 * kMilli}
                        : lot == 1 ? Status(503)
                                   : Reply();
    busy_micros += reply.micros;
    return reply;
  };
  options_.retry.max_attempts = 0;
  PutMany(6000);
  Configure();
  node_.log().SetCommits(ScriptedLog::Commits::kByHand);
  for (int i = 0; i < 50; ++i) {
    Run(10 * kMilli);
    node_.Commit();
  }
  EXPECT_GT(busy_micros, 32 * 500 * kMilli * 85 / 100);
  EXPECT_EQ(most_in_flight_, 32u);
}

TEST_F(PusherTest, UrgentJobPassesThoseThatWaitForASlowReceiver) {
  receiver_ = [](const Request&) { return Reply{.micros = kSecond}; };
  settings_.concurrency = 1;
  Configure();
  JobSpec late;
  late.priority = 9;
  PutMany(4, late);
  Run(1500 * kMilli);
  Put("!");
  Run(5 * kSecond);
  EXPECT_EQ(Bodies(), "01!23");
}

TEST_F(PusherTest, RateAndMaxReservedHold) {
  options_.max_rate = {.jobs = 10, .burst = 1, .period = Seconds(1)};
  Configure();
  PutMany(100);
  Run(2 * kSecond);
  EXPECT_NEAR(requests_.size(), 21, 1);
  options_.max_rate = {};
  options_.max_reserved = 3;
  Configure();
  Run(kSecond);
  EXPECT_EQ(Left(), 0u);
  EXPECT_EQ(most_in_flight_, 3u);
}

TEST_F(PusherTest, StrictGroupsAndRunsStayInOrderThroughFailures) {
  receiver_ = [](const Request& request) {
    return Status(request.body == "1" && request.tries == 1 ? 500 : 200);
  };
  options_.group_failure = GroupFailure::kWait;
  JobSpec spec;
  spec.group = "g";
  for (const bool has_runs : {false, true}) {
    options_.group_runs = has_runs;
    options_.group_max_reserved = has_runs ? 0 : 1;
    requests_.clear();
    Configure();
    PutMany(4, spec);
    Run(3 * kSecond);
    EXPECT_EQ(Bodies(), "01123");
    EXPECT_EQ(most_in_flight_, 1u);
  }
}

TEST_F(PusherTest, JobsThatWereReservedAheadAreNotSentAfterAPauseOrTheirEnd) {
  settings_.concurrency = 1;
  JobSpec spec;
  const std::vector<CommandBody> commands = {
      PauseQueueCommand{.queue = "q", .duration = LogDuration::Max()},
      PurgeQueueCommand{.queue = "q"}, ConfigureQueueCommand{.queue = "q", .push = ""},
      DeleteQueueCommand{.queue = "q"},
      UpdateGroupCommand{"q", "g", kOverridePaused, {.paused = true}}};
  for (const CommandBody& command : commands) {
    if (std::holds_alternative<UpdateGroupCommand>(command)) spec.group = "g";
    Configure();
    Do(PauseQueueCommand{.queue = "q", .duration = {}});
    PutMany(100, spec);
    Run(10 * kMilli + 500);
    ASSERT_GT(Count(JobState::kReserved), 1u);
    const size_t sent = requests_.size();
    Do(command);
    Run(kSecond);
    EXPECT_EQ(requests_.size(), sent) << command.index();
    EXPECT_EQ(Count(JobState::kReserved), 0u);
    EXPECT_EQ(pusher_->Snapshot().jobs_held, 0u);
  }
}

TEST_F(PusherTest, RequestThatWasNotSentCostsNothing) {
  receiver_ = [this](const Request&) {
    return requests_.size() > 5 ? Reply() : Reply{.answer = {.is_unsent = true}};
  };
  Configure();
  const JobId job = Put();
  Run(kSecond);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(View(job).job.attempts, 1u);
  EXPECT_EQ(Report(job).statuses.at(0).tries, 1u);
}

TEST_F(PusherTest, InterruptedRequestSpendsItsRateTokenButIsNoFailure) {
  receiver_ = [this](const Request&) {
    if (requests_.size() > 1) return Reply();
    return Reply{.answer = {.is_unsent = true, .was_interrupted = true}};
  };
  options_.retry.max_attempts = 1;
  options_.max_rate = {.jobs = 1, .burst = 1, .period = Seconds(10)};
  Configure();
  const JobId job = Put();
  Run(9 * kSecond);
  EXPECT_EQ(requests_.size(), 1u);
  Run(2 * kSecond);
  EXPECT_EQ(requests_.at(1).tries, 2u);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(View(job).job.failures, 0u);
}

TEST_F(PusherTest, AcceptedJobIsPushedAgainUnlessItIsAcknowledged) {
  receiver_ = [](const Request&) { return Status(202); };
  settings_.ack_later = true;
  settings_.ack_time = Seconds(5);
  Configure();
  const JobId job = Put();
  Run(4 * kSecond);
  EXPECT_EQ(Report(job).statuses.at(0).state, SubscriberState::kAccepted);
  EXPECT_EQ(pusher_->Snapshot().jobs_held, 0u);
  Run(3 * kSecond);
  ASSERT_EQ(requests_.size(), 2u);
  EXPECT_EQ(View(job).failures.size(), 1u);
  EXPECT_EQ(Ack(requests_[0].lease), OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Ack(requests_[1].lease), OutcomeCode::kOk);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(Ack(requests_[1].lease), OutcomeCode::kOk);
  EXPECT_EQ(Ack({JobId(99), LeaseToken(1)}), OutcomeCode::kJobNotFound);
}

TEST_F(PusherTest, NewLeaderDoesNotWaitForAcceptedJobs) {
  receiver_ = [](const Request&) { return Status(202); };
  settings_.ack_later = true;
  settings_.ack_time = Seconds(600);
  Configure();
  Put();
  Run(kSecond);
  StepDown();
  Lead();
  Put();
  Run(kSecond);
  EXPECT_EQ(requests_.size(), 2u);
}

TEST_F(PusherTest, AckMayComeBeforeTheAnswer) {
  receiver_ = [](const Request&) { return Status(202); };
  AddB();
  settings_.ack_later = true;
  Configure();
  const JobId job = Put();
  EXPECT_EQ(Ack(requests_.at(0).lease, "a"), OutcomeCode::kOk);
  Run(kSecond);
  EXPECT_EQ(Report(job).statuses.at(0).state, SubscriberState::kDone);
  EXPECT_EQ(Report(job).statuses.at(0).tries, 1u);
  EXPECT_EQ(Report(job).statuses.at(1).state, SubscriberState::kAccepted);
  EXPECT_EQ(Ack(requests_.at(1).lease, "b"), OutcomeCode::kOk);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
}

TEST_F(PusherTest, AckOfARemovedSubscriberDoesNotCountForItsSuccessor) {
  receiver_ = [](const Request&) { return Status(202); };
  settings_.ack_later = true;
  Configure();
  const JobId job = Put();
  Run(kSecond);
  settings_.subscribers = {{.name = "b", .url = "b"}};
  Configure();
  EXPECT_EQ(Ack(requests_.at(0).lease), OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Report(job).statuses.at(0).state, SubscriberState::kPending);
}

TEST_F(PusherTest, LastAckSendsTheReportOfAFailedSubscriberAtOnce) {
  receiver_ = [](const Request& request) { return Status(request.to == "a" ? 202 : 500); };
  AddB();
  settings_.ack_later = true;
  settings_.error_queue = "errors";
  Configure();
  const JobId job = Put();
  Run(10 * kSecond);
  EXPECT_EQ(Count(JobState::kReady, "errors"), 0u);
  EXPECT_EQ(Ack(requests_.at(0).lease, "a"), OutcomeCode::kOk);
  EXPECT_EQ(View(job).job.ending, Ending::kLetter);
  EXPECT_EQ(Count(JobState::kReady, "errors"), 1u);
  EXPECT_EQ(SentTo("a"), 1u);
}

TEST_F(PusherTest, QueueGetsOneCopyHoweverOftenOthersAreRetried) {
  receiver_ = [](const Request&) { return Status(500); };
  settings_.subscribers.push_back({.name = "copy", .queue = "copy"});
  Configure();
  Put();
  Run(10 * kSecond);
  EXPECT_EQ(SentTo("a"), 3u);
  EXPECT_EQ(Count(JobState::kReady, "copy"), 1u);
  EXPECT_EQ(pusher_->Snapshot().copies, 1u);
}

TEST_F(PusherTest, JobInTheSameEntryAsNewSettingsFollowsThem) {
  settings_.subscribers = {{.name = "old", .queue = "old"}};
  Configure();
  settings_.subscribers = {{.name = "new", .queue = "new"}};
  const std::string bytes = EncodePushSettings(settings_);
  node_.Execute(ConfigureQueueCommand{.queue = "q", .push = bytes});
  Put();
  EXPECT_EQ(Count(JobState::kReady, "old"), 0u);
  EXPECT_EQ(Count(JobState::kReady, "new"), 1u);
}

TEST_F(PusherTest, JobThatCanOnlyGoBackIsBuried) {
  settings_.subscribers = {{.name = "q", .queue = "q"}};
  Configure("other");
  settings_.subscribers = {{.name = "other", .queue = "other"}};
  Configure();
  Put();
  Run(kSecond);
  EXPECT_EQ(pusher_->Snapshot().copies, 1u);
  EXPECT_EQ(Count(JobState::kBuried, "other"), 1u);
}

TEST_F(PusherTest, CopyNeverEntersAQueueThatItHasPassed) {
  const std::vector<std::string> queues = {"q", "r", "s", "t"};
  for (const std::string& queue : queues) {
    settings_.subscribers = {{.name = "at " + queue, .url = "a"}};
    for (const std::string& other : queues) {
      if (other != queue) settings_.subscribers.push_back({.name = other, .queue = other});
    }
    Configure(queue);
  }
  Put();
  Run(10 * kSecond);
  EXPECT_EQ(SentTo("at q"), 1u);
  EXPECT_EQ(SentTo("at t"), 5u);  // one for each route
  EXPECT_EQ(pusher_->Snapshot().copies, 15u);
  EXPECT_EQ(pusher_->Snapshot().jobs_done, 16u);
}

TEST_F(PusherTest, FullDiskDelaysOnlyTheCopies) {
  settings_.subscribers.push_back({.name = "copy", .queue = "copy"});
  const JobId job = Put();
  node_.enqueue_gate().Set(EnqueueGate::Keeper::kFlusher,
                           absl::ResourceExhaustedError("the disk is full"));
  Configure();
  Run(10 * kSecond);
  EXPECT_EQ(Report(job).statuses.at(0).state, SubscriberState::kDone);
  EXPECT_EQ(Count(JobState::kReady, "copy"), 0u);
  node_.enqueue_gate().Set(EnqueueGate::Keeper::kFlusher, absl::OkStatus());
  Run(10 * kSecond);
  EXPECT_EQ(View(job).job.ending, Ending::kDone);
  EXPECT_EQ(Count(JobState::kReady, "copy"), 1u);
  EXPECT_EQ(requests_.size(), 1u);
}

TEST_F(PusherTest, FullTargetHoldsUpNoOtherQueue) {
  QueueOptions small;
  small.max_jobs = 1;
  Do(PutQueueOptionsCommand{.queue = "full", .options = small});
  Do(PutOutboxCommand{.jobs_max = 8});
  settings_.subscribers = {{.name = "full", .queue = "full"}, {.name = "copy", .queue = "copy"}};
  Configure();
  PutMany(20);
  Run(10 * kSecond);
  EXPECT_EQ(Count(JobState::kReady, "copy"), 20u);
  EXPECT_GT(Left(), 10u);
  EXPECT_EQ(Count(JobState::kBuried), 0u);
}

}  // namespace
}  // namespace holdfast
