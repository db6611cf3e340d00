// The gates of one or more subscribers, against a model of a web server with a backlog.

#include "server/services/push/receiver_pace.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/server_turns.h"
#include "server/services/push/subscriber_gate.h"

namespace holdfast {
namespace {

class ReceiverPaceTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMilli = 1000;
  static constexpr int64_t kSecond = 1'000'000;
  static constexpr int64_t kNever = 100'000 * kSecond;
  static constexpr size_t kManyWorkers = 100;
  // A single run with random jobs varies too much to judge a rule.
  static constexpr uint32_t kRandomRuns = 10;

  // Forgets everything. The server runs each request to its end, also after the timeout.
  void Reset(size_t workers, size_t subscribers = 1, int64_t timeout = 10 * kSecond) {
    timeout_of_.assign(subscribers, timeout);
    jobs_left_.assign(subscribers, SIZE_MAX);
    free_at_.assign(workers, 0);
    gates_.assign(subscribers, {});
    for (SubscriberGate& gate : gates_) gate.Configure(32, LogDuration::Micros(timeout));
    served_.assign(subscribers, 0);
    server_ = std::make_unique<SharedServer>();
    open_.clear();
    timeouts_ = 0;
  }
  void SetTimeout(size_t subscriber, int64_t timeout) {
    timeout_of_[subscriber] = timeout;
    gates_[subscriber].Configure(32, LogDuration::Micros(timeout));
  }
  void JobsTake(int64_t micros) {
    job_micros_ = [micros](size_t) { return micros; };
  }

  // Returns the mean number of requests in flight.
  double Run(int64_t span, bool has_jobs = true) {
    double area = 0;
    for (const int64_t end = now_ + span; now_ < end;) {
      for (size_t i = 0; has_jobs && i < gates_.size(); ++i) Fill(i);
      const int64_t look = now_ + 100 * kMilli;
      const int64_t next = open_.empty() ? look : std::min(look, open_.begin()->first);
      area += static_cast<double>(open_.size()) * static_cast<double>(next - now_);
      now_ = next;
      if (!open_.empty() && open_.begin()->first == now_)
        End(open_.extract(open_.begin()).mapped());
    }
    return area / static_cast<double>(span);
  }

  std::deque<SubscriberGate> gates_;
  std::function<int64_t(size_t subscriber)> job_micros_;
  std::vector<size_t> jobs_left_;
  std::vector<uint32_t> served_;
  uint32_t timeouts_ = 0;
  Prng prng_{1};
  int64_t now_ = 1000 * kSecond;

 private:
  struct Request {
    size_t subscriber = 0;
    SubscriberGate::Ticket ticket = {};
    bool is_served = false;
  };

  void Fill(size_t subscriber) {
    SubscriberGate& gate = gates_[subscriber];
    gate.Age(now_);
    const int64_t timeout = timeout_of_[subscriber];
    while (jobs_left_[subscriber] > 0 && gate.Slots(now_) > 0) {
      const SharedServer::Asker asker = {.id = &gate,
                                         .in_flight = gate.in_flight(),
                                         .timeout = timeout,
                                         .latency = gate.latency(),
                                         .never_waits = !gate.adapts()};
      if (!server_->TryBegin(asker, now_)) return;
      --jobs_left_[subscriber];
      int64_t& worker = *std::ranges::min_element(free_at_);
      const int64_t micros = job_micros_(subscriber);
      const int64_t done = std::max(worker, now_) + micros;
      if (micros != kNever) worker = done;
      open_.emplace(std::min(done, now_ + timeout),
                    Request{subscriber, gate.Begin(now_), done < now_ + timeout});
    }
  }
  void End(const Request& request) {
    ++(request.is_served ? served_[request.subscriber] : timeouts_);
    server_->End(request.ticket.pace.micros, request.is_served, now_);
    gates_[request.subscriber].End(request.ticket, {.status_code = request.is_served ? 200u : 0u},
                                   now_);
  }

  std::vector<int64_t> timeout_of_;  // by subscriber
  std::vector<int64_t> free_at_;     // by worker
  std::unique_ptr<SharedServer> server_;
  std::multimap<int64_t, Request> open_;  // by their end
};

TEST_F(ReceiverPaceTest, FewWorkersStayBusyWithoutATimeout) {
  for (const size_t workers : {1, 2, 4}) {
    for (const int64_t millis : {50, 500, 2000, 4000}) {
      SCOPED_TRACE(testing::Message() << workers << " workers, " << millis << " ms");
      Reset(workers);
      JobsTake(millis * kMilli);
      Run(200 * millis * kMilli);
      EXPECT_EQ(timeouts_, 0u);
      EXPECT_GT(served_[0], workers * 180);
    }
  }
}

// Only a risk tells them from a concurrent receiver. The pauses between the risks grow.
TEST_F(ReceiverPaceTest, FewWorkersWithVeryLongJobsSeeFewTimeouts) {
  for (const size_t workers : {1, 2, 4}) {
    for (const int64_t job : {6 * kSecond, 8 * kSecond}) {
      SCOPED_TRACE(testing::Message() << workers << " workers, " << job);
      Reset(workers);
      JobsTake(job);
      Run(500 * kSecond);
      EXPECT_LE(timeouts_, workers == 1 ? 3 : 4 * workers);
      Run(2000 * job);
      EXPECT_LE(timeouts_, served_[0] / 100);
      EXPECT_GT(served_[0], workers * 1900);
    }
  }
}

// Each case runs about 1,000 jobs with each of 100 seeds. Jobs of up to 2 s cause 85 timeouts, in
// 32 of the runs, and the other cases none. The limits also hold for each further 100 seeds up to
// 1,000, where the worst counts are 3 for jobs of up to 1 s, and 113 for those of up to 2 s.
TEST_F(ReceiverPaceTest, SerialReceiverWithUnevenJobsRarelySeesATimeout) {
  struct Case {
    uint64_t mean = 0;
    uint64_t spread = 0;
    uint32_t timeouts_max = 0;
  };
  for (const Case& jobs : {Case{100'000, 100'000, 0}, Case{500'000, 500'000, 5},
                           Case{1'000'000, 1'000'000, 125}, Case{4'000'000, 333'333, 0}}) {
    job_micros_ = [&](size_t) {
      return prng_.Between(jobs.mean - jobs.spread + 1, jobs.mean + jobs.spread);
    };
    uint32_t served = 0;
    uint32_t timeouts = 0;
    for (uint64_t seed = 1; seed <= 100; ++seed) {
      prng_ = Prng(seed);
      Reset(1);
      Run(static_cast<int64_t>(1000 * jobs.mean));
      served += served_[0];
      timeouts += timeouts_;
    }
    EXPECT_LE(timeouts, jobs.timeouts_max) << jobs.mean;
    EXPECT_GT(served, 99'000u) << jobs.mean;
  }
}

TEST_F(ReceiverPaceTest, FewWorkersWithUnevenJobsSeeFewTimeouts) {
  for (const size_t workers : {2, 4}) {
    for (const uint64_t mean : {200'000, 500'000, 1'000'000, 2'000'000}) {
      job_micros_ = [&](size_t) { return prng_.Between(1, 2 * mean); };
      uint32_t served = 0;
      uint32_t timeouts = 0;
      for (uint32_t run = 0; run < kRandomRuns; ++run) {
        Reset(workers);
        Run(static_cast<int64_t>(500 * mean));
        served += served_[0];
        timeouts += timeouts_;
      }
      EXPECT_LE(timeouts, served / 50) << workers << " workers, " << mean;
      EXPECT_GT(served, workers * 400 * kRandomRuns) << workers << " workers, " << mean;
    }
  }
}

TEST_F(ReceiverPaceTest, SerialReceiverSeesNoTimeoutWhenQuickJobsTurnSlow) {
  for (const int64_t millis : {1, 5, 50}) {
    Reset(1);
    JobsTake(millis * kMilli);
    Run(5 * kSecond);
    JobsTake(500 * kMilli);
    Run(100 * kSecond);
    EXPECT_EQ(timeouts_, 0u) << millis;
  }
}

// The requests in its backlog were sent before anything showed the change.
TEST_F(ReceiverPaceTest, SerialReceiverRecoversWhenQuickJobsTurnVerySlow) {
  Reset(1);
  JobsTake(5 * kMilli);
  Run(5 * kSecond);
  JobsTake(6 * kSecond);
  Run(200 * kSecond);
  EXPECT_LE(timeouts_, 20u);
  timeouts_ = served_[0] = 0;
  Run(600 * kSecond);
  EXPECT_LE(timeouts_, 1u);  // of the next probe
  EXPECT_GT(served_[0], 95u);
}

TEST_F(ReceiverPaceTest, IdleReceiverStartsWithOneRequestAgain) {
  Reset(1);
  JobsTake(100);
  Run(kSecond);
  ASSERT_EQ(gates_[0].Limit(), 32u);
  Run(2 * kSecond, /*has_jobs=*/false);
  JobsTake(4 * kSecond);
  Run(100 * kSecond);
  EXPECT_EQ(timeouts_, 0u);
}

TEST_F(ReceiverPaceTest, IdleReceiverKeepsTheConcurrencyThatLongJobsHaveShown) {
  for (const size_t workers : {size_t{1}, size_t{2}, size_t{4}, kManyWorkers}) {
    SCOPED_TRACE(workers);
    Reset(workers);
    JobsTake(kSecond);
    Run(20 * kSecond);
    Run(60 * kSecond, /*has_jobs=*/false);
    JobsTake(4 * kSecond);
    const double first_round = Run(kSecond / 4);
    EXPECT_LE(first_round, static_cast<double>(workers) * 1.25);
    EXPECT_GE(first_round, workers == kManyWorkers ? 32 : 1);
    Run(100 * kSecond);
    EXPECT_EQ(timeouts_, 0u);
  }
}

TEST_F(ReceiverPaceTest, RareQuickJobsDoNotSlowAConcurrentReceiverOfLongOnes) {
  for (const auto& [seconds, timeout] : std::map<int64_t, int64_t>{{4, 10}, {8, 10}, {200, 600}}) {
    const int64_t job = seconds * kSecond;
    Reset(kManyWorkers, 1, timeout * kSecond);
    job_micros_ = [job, jobs = 0](size_t) mutable { return ++jobs % 50 == 0 ? 5 * kMilli : job; };
    Run(100 * job);
    EXPECT_GT(Run(50 * job), 28) << seconds;
  }
}

TEST_F(ReceiverPaceTest, UnevenJobsCloseToTheTimeoutReachTheCeiling) {
  Reset(kManyWorkers);
  job_micros_ = [this](size_t) { return prng_.Between(7 * kSecond, 9 * kSecond); };
  Run(60 * kSecond);
  EXPECT_GT(Run(100 * kSecond), 30);
}

TEST_F(ReceiverPaceTest, RestAfterATimeoutLastsAtMostAMinute) {
  Reset(1, 1, 3600 * kSecond);
  jobs_left_ = {1};
  JobsTake(1200 * kSecond);
  Run(1201 * kSecond);
  jobs_left_ = {1};
  JobsTake(kNever);
  Run(3601 * kSecond);
  ASSERT_EQ(timeouts_, 1u);
  EXPECT_GT(gates_[0].Wait(now_), 0);
  EXPECT_LE(gates_[0].Wait(now_), 60 * kSecond);
}

TEST_F(ReceiverPaceTest, ConcurrentReceiverReachesTheCeiling) {
  for (const auto& [millis, rounds] :
       std::map<int64_t, int64_t>{{1, 6}, {100, 6}, {2000, 3}, {6000, 4}, {9000, 4}}) {
    Reset(kManyWorkers);
    JobsTake(millis * kMilli);
    Run(rounds * millis * kMilli);
    EXPECT_GT(Run(20 * millis * kMilli), 31) << millis;
    EXPECT_EQ(timeouts_, 0u);
  }
}

TEST_F(ReceiverPaceTest, ConcurrentReceiverRegainsTheCeilingWhenJobsTurnSlow) {
  for (const int64_t seconds : {1, 3, 6}) {
    Reset(kManyWorkers);
    JobsTake(5 * kMilli);
    Run(100 * kMilli);
    JobsTake(seconds * kSecond);
    Run(20 * seconds * kSecond);
    EXPECT_GT(Run(20 * seconds * kSecond), 31) << seconds;
  }
}

TEST_F(ReceiverPaceTest, JobsThatVaryWidelyOrHangKeepAConcurrentReceiverBusy) {
  const std::vector<std::function<int64_t(size_t)>> mixes = {
      [this](size_t) { return prng_.Between(kMilli, 200 * kMilli); },
      [this](size_t) { return prng_.Between(kMilli, 9 * kSecond); },
      [this](size_t) { return prng_.Chance(1, 10) ? 8 * kSecond : 5 * kMilli; },
      [this](size_t) { return prng_.Chance(1, 10) ? 5 * kMilli : 4 * kSecond; },
      [this](size_t) { return prng_.Chance(1, 20) ? kNever : kMilli; }};
  for (size_t mix = 0; mix < mixes.size(); ++mix) {
    job_micros_ = mixes[mix];
    double in_flight = 0;
    // The second mix varies the most between runs.
    const uint32_t runs = mix == 1 ? 20 * kRandomRuns : kRandomRuns;
    for (uint32_t run = 0; run < runs; ++run) {
      Reset(kManyWorkers);
      Run(60 * kSecond);
      in_flight += Run(60 * kSecond) / runs;
    }
    // Most jobs of the fourth mix look like a backlog, until a rare quick one passes them.
    constexpr double kInFlightMin[] = {28, 27, 28, 16, 28};
    EXPECT_GT(in_flight, kInFlightMin[mix]) << mix;
  }
}

// Three long jobs used to block the rest until one of them ended.
TEST_F(ReceiverPaceTest, FourLongJobsDoNotBlockQuickOnes) {
  for (const int quick_before : {0, 1}) {
    Reset(kManyWorkers, 1, 600 * kSecond);
    job_micros_ = [job = -quick_before](size_t) mutable {
      ++job;
      return job >= 1 && job <= 4 ? 300 * kSecond : 50 * kMilli;
    };
    Run(11 * kSecond);
    EXPECT_GT(served_[0], 100u) << quick_before;
  }
}

TEST_F(ReceiverPaceTest, SilenceAllowsAtMostFiveRequests) {
  Reset(1, 1, 600 * kSecond);
  JobsTake(100 * kSecond);
  Run(99 * kSecond);
  EXPECT_EQ(gates_[0].in_flight(), 5u);
  Run(5000 * kSecond);
  EXPECT_EQ(timeouts_, 0u);
}

TEST_F(ReceiverPaceTest, TwelveJobsThatHangDoNotKeepTheRestOut) {
  Reset(kManyWorkers);
  job_micros_ = [jobs = 0](size_t) mutable { return ++jobs <= 12 ? kNever : 100 * kMilli; };
  Run(25 * kSecond);
  EXPECT_GT(served_[0], 50u);
}

TEST_F(ReceiverPaceTest, SubscribersAtOneSerialServerTakeTurns) {
  for (const size_t subscribers : {2, 5, 24}) {
    for (const int64_t millis : {500, 6000}) {
      SCOPED_TRACE(testing::Message() << subscribers << " subscribers, " << millis << " ms");
      Reset(1, subscribers);
      JobsTake(millis * kMilli);
      Run(120 * millis * kMilli);
      EXPECT_LE(timeouts_, millis > 5000 ? subscribers : 0);
      EXPECT_GT(std::ranges::min(served_), 120 / subscribers / 3);
    }
  }
}

TEST_F(ReceiverPaceTest, SubscribersAtOneConcurrentServerAllReachTheCeiling) {
  for (const int64_t millis : {20, 6000}) {
    Reset(kManyWorkers, 3);
    JobsTake(millis * kMilli);
    Run(40 * millis * kMilli);
    EXPECT_GT(Run(20 * millis * kMilli), 90) << millis;
  }
}

TEST_F(ReceiverPaceTest, PathThatHangsDelaysAnotherAtItsServerOnlyOnce) {
  Reset(100, 2);
  job_micros_ = [](size_t subscriber) { return subscriber == 0 ? kNever : 100 * kMilli; };
  Run(5 * kSecond);
  const uint32_t before = served_[1];
  Run(100 * kSecond);
  EXPECT_GT(served_[1] - before, 31'000u);
}

TEST_F(ReceiverPaceTest, QuickPathDoesNotWaitForTheRareJobsOfASlowOne) {
  Reset(kManyWorkers, 2);
  job_micros_ = [](size_t subscriber) { return subscriber == 0 ? 3 * kSecond : 5 * kMilli; };
  jobs_left_ = {0, 1};
  Run(10 * kSecond);
  jobs_left_ = {1, 0};
  Run(kSecond / 2);
  jobs_left_ = {0, 1};
  Run(kSecond / 2);
  EXPECT_EQ(served_[1], 2u);
}

TEST_F(ReceiverPaceTest, PathWithALongerTimeoutDoesNotStarveAnother) {
  Reset(kManyWorkers, 2);
  SetTimeout(0, 600 * kSecond);
  job_micros_ = [](size_t subscriber) { return subscriber == 0 ? 60 * kSecond : 5 * kMilli; };
  jobs_left_ = {0, 0};
  for (int i = 0; i < 1010; ++i) {
    ++jobs_left_[0];
    if (i == 1000) ++jobs_left_[1];
    Run(5 * kSecond / 2);
  }
  EXPECT_EQ(served_[1], 1u);
}

TEST_F(ReceiverPaceTest, PathThatHangsWithALongTimeoutDoesNotBlockAnother) {
  Reset(kManyWorkers, 2);
  SetTimeout(0, 600 * kSecond);
  job_micros_ = [](size_t subscriber) { return subscriber == 0 ? kNever : 100 * kMilli; };
  jobs_left_ = {5, 0};
  Run(20 * kSecond);
  jobs_left_ = {0, 100};
  Run(10 * kSecond);
  EXPECT_EQ(served_[1], 100u);
}

TEST_F(ReceiverPaceTest, SlowPathsStopTakingTurnsOnceOneHasOvertaken) {
  Reset(kManyWorkers, 2);
  SetTimeout(0, 600 * kSecond);
  job_micros_ = [](size_t subscriber) { return (subscriber == 0 ? 60 : 3) * kSecond; };
  jobs_left_ = {1, 1};
  Run(70 * kSecond);
  for (int round = 0; round < 10; ++round) {
    jobs_left_ = {5, 0};
    Run(2 * kSecond);
    jobs_left_ = {0, 1};
    Run(kSecond);
    jobs_left_ = {0, 0};
    Run(70 * kSecond);
  }
  EXPECT_EQ(served_[1], 11u);
}

TEST_F(ReceiverPaceTest, SubscribersTakeTurnsAgainAfterAnIdleTime) {
  Reset(1, 5);
  JobsTake(5 * kMilli);
  Run(kSecond);
  Run(5 * kSecond, /*has_jobs=*/false);
  JobsTake(4 * kSecond);
  Run(100 * kSecond);
  EXPECT_EQ(timeouts_, 0u);
}

TEST_F(ReceiverPaceTest, LimitLapsesWhileJobsTrickleIn) {
  Reset(1);
  JobsTake(5 * kMilli);
  Run(kSecond);
  for (int i = 0; i < 10; ++i) {
    jobs_left_ = {1};
    Run(kSecond / 2);
  }
  jobs_left_ = {50};
  JobsTake(2 * kSecond);
  Run(100 * kSecond);
  EXPECT_EQ(timeouts_, 0u);
}

TEST_F(ReceiverPaceTest, ShortTimeoutKeepsAConcurrentReceiverOfUnevenJobsBusy) {
  Reset(kManyWorkers, 1, kSecond / 2);
  job_micros_ = [this](size_t) { return prng_.Between(kMilli, 200 * kMilli); };
  Run(5 * kSecond);
  EXPECT_GT(Run(5 * kSecond), 28);
}

TEST_F(ReceiverPaceTest, SerialReceiverOfJobsThatTakeMinutesRecoversFromItsProbes) {
  for (const int64_t seconds : {190, 400}) {
    Reset(1, 1, 600 * kSecond);
    JobsTake(seconds * kSecond);
    Run(100 * seconds * kSecond);
    EXPECT_LE(timeouts_, seconds < 200 ? 2u : 15u) << seconds;
  }
}

TEST_F(ReceiverPaceTest, FixedPaceWaitsForNoOtherSubscriberAndStarvesNone) {
  Reset(kManyWorkers, 2);
  gates_[1].Configure(32, LogDuration::Seconds(10), PushPace::kFixed);
  JobsTake(7 * kSecond);
  Run(22 * kSecond);
  EXPECT_EQ(served_[1], 96u);
  EXPECT_GE(served_[0], 2u);
}

// A server such as uvicorn, whose handler blocks the event loop. In each turn, the loop takes every
// request one step further. A new connection needs more steps, so later requests overtake its own.
class BlockedLoopReceiver {
 public:
  // Returns the longest latency.
  int64_t Serve(int jobs, const std::function<int64_t()>& job_micros) {
    gate_.Configure(32, LogDuration::Seconds(10));
    jobs_left_ = jobs;
    int64_t longest = 0;
    for (int turn = 0; turn < 100 * jobs && (jobs_left_ > 0 || !open_.empty()); ++turn) {
      for (Request request : std::exchange(open_, {})) {
        if (--request.steps > 0) {
          open_.push_back(request);
          continue;
        }
        Block(job_micros());
        longest = std::max(longest, now_ - request.ticket.pace.micros);
        gate_.End(request.ticket, {.status_code = 200}, now_);
        ++idle_connections_;
      }
      Block(200);
    }
    EXPECT_EQ(jobs_left_, 0);
    return longest;
  }

 private:
  struct Request {
    SubscriberGate::Ticket ticket = {};
    int steps = 0;
  };

  void Block(int64_t micros) {
    for (const int64_t end = now_ + micros; now_ < end; now_ = std::min(end, now_ + 100'000)) {
      gate_.Age(now_);
      for (; jobs_left_ > 0 && gate_.Slots(now_) > 0; --jobs_left_) {
        open_.push_back({.ticket = gate_.Begin(now_), .steps = idle_connections_ > 0 ? 2 : 5});
        if (idle_connections_ > 0) --idle_connections_;
      }
    }
  }

  SubscriberGate gate_;
  std::vector<Request> open_;
  int jobs_left_ = 0;
  int idle_connections_ = 0;
  int64_t now_ = 1'000'000'000;
};

TEST_F(ReceiverPaceTest, SerialReceiverThatRespondsOutOfOrderSeesNoTimeout) {
  for (const uint64_t job : {250'000, 500'000, 1'000'000}) {
    for (const uint64_t jitter : {job / 16, job / 2}) {
      for (uint64_t seed = 1; seed <= 200; ++seed) {
        Prng prng(seed);
        uint64_t warm_up = prng.Between(0, kSecond);
        const int64_t longest = BlockedLoopReceiver().Serve(
            100, [&] { return prng.Between(job, job + jitter) + std::exchange(warm_up, 0); });
        ASSERT_LT(longest, 10 * kSecond) << job << " + " << jitter << ", seed " << seed;
      }
    }
  }
}

TEST(SharedServersTest, UrlsWithTheSameOriginShareAServer) {
  SharedServers servers;
  const std::shared_ptr<SharedServer> server = servers.Find("http://app:8000/a");
  EXPECT_EQ(servers.Find("http://user:key@APP:8000/b?c"), server);
  EXPECT_NE(servers.Find("http://app:8001/a"), server);
}

}  // namespace
}  // namespace holdfast
