// Waits for jobs, from the router down to the machine.

#include "server/engine/shard/job_waits.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr JobSpec kKept = {.keep_seconds = 3600};
constexpr int64_t kWaitTestSecond = 1'000'000;

class WaitingNode : public TestNode {
 public:
  explicit WaitingNode(const Options& options = {}) : TestNode(options) {
    Start();
    for (uint32_t i = 0; i < options.shards; ++i) OnLoop([&] { shard(i).RaiseTo(kNewestLevel); });
    events().RunUntilIdle();
  }

  JobId Add(const JobSpec& spec = {}, const std::string& queue = "mail") {
    return Enqueued(Enqueue(queue, "body", spec));
  }
  LeaseRef Lease(const JobSpec& spec = {}, const std::string& queue = "mail") {
    const JobId job = Add(spec, queue);
    return {job, Await(Reserve(queue, absl::ZeroDuration())).outcome.grants.at(0).job.token};
  }
  void Do(CommandBody body) {
    const Answer<ExecuteResult> answer = Execute(std::move(body));
    EXPECT_EQ(Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  void Finish(const LeaseRef& lease, const std::string& result = "result") {
    Do(DeleteCommand{.leases = {lease}, .results = {{ResultKind::kText, result}}});
  }
  Answer<QueryResult> Wait(JobWait wait, WaitId* id = nullptr) {
    Answer<QueryResult> answer;
    const WaitId given = router().WaitForJob(std::move(wait), answer.Done());
    if (id != nullptr) *id = given;
    events().RunUntilIdle();
    return answer;
  }
  Answer<QueryResult> Wait(JobId job) { return Wait({.job = job, .wait = absl::Seconds(30)}); }
  void Follow(ReplicaId leader) {
    OnLoop([&] {
      if (log().leading()) log().StopLeading(absl::UnavailableError("another leads"));
      leader_client().OnLeader(leader);
    });
  }
};

const JobView& Awaited(const Answer<QueryResult>& answer) {
  CHECK_EQ(answer->status, absl::OkStatus());
  CHECK_EQ(answer->jobs.size(), 1u);
  return answer->jobs.front();
}

std::string ResultOf(const Answer<QueryResult>& answer) {
  return Awaited(answer).note.value_or(JobNote()).value;
}

void InstallSnapshot(TestNode& from, TestNode& to) {
  from.Flush();
  Answer<absl::StatusOr<std::shared_ptr<const PinnedState>>> pinned;
  from.OnLoop([&] { from.shard().Pin(pinned.Done()); });
  const PinnedState& state = **from.Await(pinned);
  raft::SnapshotDescriptor snapshot;
  snapshot.index = state.applied().position.index;
  snapshot.term = state.applied().position.term;
  const std::shared_ptr<StagedState> staged = *to.shard().Stage(snapshot);
  for (StateChunk chunk; !chunk.last;) {
    chunk = *state.Read(chunk.next, 4096);
    ASSERT_EQ(staged->Add(chunk), absl::OkStatus());
  }
  Answer<absl::Status> installed;
  to.OnLoop([&] { to.shard().Install(snapshot, staged, installed.Done()); });
  ASSERT_EQ(to.Await(installed), absl::OkStatus());
}

TEST(JobWaits, GetsTheResultDuringTheWaitAndAfterIt) {
  WaitingNode node;
  const LeaseRef lease = node.Lease(kKept);
  const LogIndex logged = node.log().last();
  const auto before = node.Wait(lease.job);
  EXPECT_EQ(node.events().RunFor(10 * kWaitTestSecond), 0) << "an idle wait runs no task";
  EXPECT_EQ(node.log().last(), logged);
  EXPECT_FALSE(before.has_value());
  node.Finish(lease);
  EXPECT_EQ(Awaited(before).job.ending, Ending::kDone);
  EXPECT_EQ(Awaited(before).queue, "mail");
  EXPECT_TRUE(Awaited(before).payload.bytes.empty());
  EXPECT_EQ(ResultOf(before), "result");
  node.Flush();
  node.Crash();
  node.Start();
  EXPECT_EQ(ResultOf(node.Wait(lease.job)), "result");
  EXPECT_EQ(node.shard().job_waits()->size(), 0u);
}

TEST(JobWaits, TellsHowAJobLeftWithoutARecord) {
  WaitingNode node;
  const LeaseRef lease = node.Lease();
  const JobSpec keyed = {.dedup_key = "key", .on_repeat = OnRepeat::kReplace};
  const JobId cancelled_job = node.Add();
  const auto done = node.Wait(lease.job);
  const auto cancelled = node.Wait(cancelled_job);
  const auto replaced = node.Wait(node.Add(keyed));
  const auto purged = node.Wait(node.Add(kKept));
  node.Finish(lease);
  node.Do(DeleteJobCommand{.jobs = {cancelled_job}});
  const JobId successor = node.Add(keyed);
  EXPECT_FALSE(purged.has_value());
  node.Do(PurgeQueueCommand{.queue = "mail"});
  node.events().RunFor(kWaitTestSecond);
  EXPECT_EQ(Awaited(done).job.ending, Ending::kDone);
  EXPECT_EQ(Awaited(done).job.id, lease.job);
  EXPECT_EQ(Awaited(done).job.expires, LogTime());
  EXPECT_EQ(Awaited(done).queue, "mail");
  EXPECT_EQ(Awaited(cancelled).job.ending, Ending::kCancelled);
  EXPECT_EQ(Awaited(replaced).job.ending, Ending::kReplaced);
  EXPECT_EQ(Awaited(replaced).note.value_or(JobNote()).successor, successor);
  EXPECT_EQ(Awaited(purged).job.ending, Ending::kPurged);
  EXPECT_EQ(node.Wait(lease.job)->code, OutcomeCode::kJobNotFound);
}

TEST(JobWaits, EndsWithABurialOrADeadLetter) {
  WaitingNode node;
  const LeaseRef by_worker = node.Lease();
  const auto buried = node.Wait(by_worker.job);
  BuryCommand bury;
  bury.leases = {by_worker};
  node.Do(bury);
  EXPECT_EQ(Awaited(buried).job.state, JobState::kBuried);
  EXPECT_EQ(Awaited(buried).job.ending, Ending::kNone);

  PutQueueOptionsCommand update;
  update.queue = "mail";
  update.options.dead_letter_queue = "dead";
  update.options.retry = RetryPolicy{.max_attempts = 1};
  node.Do(update);
  for (const JobSpec& spec : {JobSpec(), kKept}) {
    ReleaseCommand fail;
    fail.leases = {node.Lease(spec)};
    fail.mode = ReleaseMode::kFail;
    const auto letter = node.Wait(fail.leases[0].job);
    node.Do(fail);
    EXPECT_EQ(Awaited(letter).job.ending, Ending::kLetter);
    EXPECT_EQ(Awaited(letter).queue, "mail");
  }
}

TEST(JobWaits, OnlyNewProgressEndsAWaitThatAsksForIt) {
  WaitingNode node;
  const LeaseRef lease = node.Lease();
  const auto touch = [&](const char* text) {
    node.Do(TouchCommand{.leases = {lease}, .lease = {}, .progress = ProgressView{1, text}});
  };
  JobWait wait = {.job = lease.job, .wait = absl::Seconds(30), .known_progress = 0};
  const auto end = node.Wait(lease.job);
  const auto first = node.Wait(wait);
  EXPECT_FALSE(first.has_value());
  touch("one");
  EXPECT_EQ(ResultOf(first), "one");
  EXPECT_EQ(ResultOf(node.Wait(wait)), "one");
  wait.known_progress = ProgressVersionOf(Awaited(first).note.value_or(JobNote()));
  const auto second = node.Wait(wait);
  EXPECT_FALSE(second.has_value());
  touch("two");
  EXPECT_EQ(ResultOf(second), "two");
  EXPECT_FALSE(end.has_value());
}

TEST(JobWaits, EndsByDeadlineCancelScopeAndDrain) {
  WaitingNode node;
  const JobId job = node.Add();
  WaitId id;
  const auto lasting = node.Wait({.job = job, .wait = absl::Hours(1), .scope = "a,ma*"});
  const auto brief = node.Wait({.job = job, .wait = absl::Seconds(1)});
  const auto cancelled = node.Wait({.job = job, .wait = absl::Hours(1)}, &id);
  EXPECT_EQ(node.Wait({.job = job, .wait = absl::Hours(1), .scope = "a"})->code,
            OutcomeCode::kJobNotFound);
  node.router().CancelWait(id);
  node.router().CancelWait(id);
  node.events().RunFor(kWaitTestSecond - 1);
  EXPECT_TRUE(absl::IsCancelled(cancelled->status));
  EXPECT_FALSE(brief.has_value());
  node.events().RunFor(2);
  EXPECT_EQ(Awaited(brief).job.state, JobState::kReady);
  EXPECT_FALSE(lasting.has_value());
  node.router().Drain();
  EXPECT_TRUE(absl::IsUnavailable(node.Await(lasting).status));
  EXPECT_TRUE(absl::IsUnavailable(node.Wait(job)->status));
  EXPECT_EQ(Awaited(node.Wait({.job = job})).job.id, job);
}

TEST(JobWaits, OutlastsAnElectionButNotALongerLackOfLeaders) {
  WaitingNode node;
  const JobId job = node.Add(kKept);
  const auto ended = node.Wait(job);
  const auto cut_off = node.Wait(node.Add());
  node.Follow(ReplicaId());
  node.events().RunFor(JobWaits::kLeaderlessMicrosMax - 1);
  node.Follow(ReplicaId(2));
  node.events().RunFor(JobWaits::kLeaderlessMicrosMax);
  const std::vector<std::string> commands = {
      EncodeCommand({.request = {}, .body = DeleteJobCommand{.jobs = {job}}})};
  node.OnLoop([&] {
    node.log().Replace(raft::EntryType::kCommands, *BuildEntry(node.shard().queries()->TimeNow(),
                                                               absl::MakeConstSpan(commands)));
  });
  node.Commit();
  node.events().RunUntilIdle();
  EXPECT_EQ(Awaited(ended).job.ending, Ending::kCancelled);
  EXPECT_FALSE(cut_off.has_value());
  node.Follow(ReplicaId());
  node.events().RunFor(JobWaits::kLeaderlessMicrosMax + 1);
  EXPECT_TRUE(absl::IsUnavailable(cut_off->status));
}

TEST(JobWaits, ReadsAgainAfterASnapshot) {
  WaitingNode leader;
  WaitingNode behind;
  std::vector<Answer<QueryResult>> waits;
  for (const JobSpec& spec : {kKept, JobSpec()}) {
    leader.Finish(leader.Lease(spec));
    waits.push_back(behind.Wait(behind.Add(spec)));
  }
  const JobId later = leader.Add();
  ASSERT_EQ(behind.Add(), later);
  const auto going_on = behind.Wait(later);
  behind.Follow(ReplicaId(2));
  InstallSnapshot(leader, behind);
  EXPECT_EQ(ResultOf(waits[0]), "result");
  EXPECT_EQ(Awaited(waits[1]).job.ending, Ending::kUnknown);
  EXPECT_FALSE(going_on.has_value());
  behind.log().ResetTo({behind.shard().applied().term, behind.shard().applied().index});
  behind.OnLoop([&] { behind.log().Lead(); });
  behind.Do(DeleteJobCommand{.jobs = {later}});
  EXPECT_EQ(Awaited(going_on).job.ending, Ending::kCancelled);
}

TEST(JobWaits, HearsOfAnEndWhileItReadsTheStore) {
  WaitingNode node;
  const LeaseRef lease = node.Lease(kKept);
  node.Do(TouchCommand{.leases = {lease}, .lease = {}, .progress = ProgressView{1, "stored"}});
  node.Flush();
  node.reader().Pause();
  const auto wait = node.Wait(lease.job);
  node.Finish(lease);
  EXPECT_FALSE(wait.has_value());
  node.reader().Resume();
  node.events().RunUntilIdle();
  EXPECT_EQ(ResultOf(wait), "result");
}

TEST(JobWaits, AClientHasALimitAndAllItsWaitsEndTogether) {
  WaitingNode node;
  const LeaseRef lease = node.Lease(kKept);
  const JobWait wait = {.job = lease.job, .wait = absl::Seconds(30), .client = ClientKey(1)};
  size_t done = 0;
  for (size_t i = 0; i < WaitLimits::kClientMax; ++i) {
    node.router().WaitForJob(wait, [&done](const QueryResult& result) {
      if (result.jobs.at(0).job.ending == Ending::kDone) ++done;
    });
  }
  EXPECT_TRUE(absl::IsResourceExhausted(node.Wait(wait)->status));
  const auto other = node.Wait({.job = lease.job, .wait = wait.wait, .client = ClientKey(2)});
  node.Finish(lease);
  EXPECT_EQ(done, WaitLimits::kClientMax);
  EXPECT_EQ(ResultOf(other), "result");
  EXPECT_EQ(ResultOf(node.Wait(wait)), "result");
}

TEST(JobWaits, ANodeHasALimit) {
  WaitLimits limits;
  for (size_t i = 0; i < WaitLimits::kNodeMax; ++i) ASSERT_TRUE(limits.Enter(kNoClient).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(limits.Enter(ClientKey(1)).status()));
  limits.Leave(kNoClient);
  EXPECT_TRUE(limits.Enter(ClientKey(1)).ok());
}

TEST(JobWaits, TheLastEighthIsKeptForConnectionsWithFewWaits) {
  constexpr size_t kShare = WaitLimits::kNodeMax / 64;
  WaitLimits limits;
  size_t taken = 0;
  for (uint64_t heavy = 1; heavy <= 9; ++heavy) {
    while (limits.Enter(ClientKey(heavy)).ok()) ++taken;
  }
  EXPECT_EQ(taken, WaitLimits::kNodeMax / 8 * 7);
  const ClientKey light(10);
  for (size_t i = 0; i < kShare; ++i) ASSERT_EQ(limits.Enter(light).value_or(0), kShare);
  EXPECT_TRUE(absl::IsResourceExhausted(limits.Enter(light).status()));
}

TEST(JobWaits, AQueueBeyondItsShareDoesNotStopOtherQueues) {
  WaitingNode node;
  const LeaseRef finished = node.Lease(kKept);
  node.Finish(finished);
  const LeaseRef lease = node.Lease();
  const JobId job = node.Add();
  uint64_t id = 1000;
  const auto wait_for = [&](JobId awaited) {
    Answer<QueryResult> answer;
    node.OnLoop([&] {
      node.shard().job_waits()->Add(WaitId(++id), {.job = awaited, .wait = absl::Seconds(30)},
                                    /*queue_share=*/1, answer.Done());
    });
    node.events().RunUntilIdle();
    return answer;
  };
  const auto first = wait_for(lease.job);
  EXPECT_TRUE(absl::IsResourceExhausted(wait_for(job)->status));
  EXPECT_FALSE(wait_for(node.Add({}, "other")).has_value());
  EXPECT_EQ(ResultOf(wait_for(finished.job)), "result");
  node.Finish(lease);
  EXPECT_EQ(Awaited(first).job.ending, Ending::kDone);
  EXPECT_FALSE(wait_for(job).has_value());
}

TEST(JobWaits, AFullDiskLosesLongResultsAndTextsButRefusesNoWait) {
  WaitingNode node;
  const std::string fits(64, 'x');
  const std::string too_long(65, 'x');
  const std::vector<LeaseRef> leases = {node.Lease(kKept), node.Lease(kKept), node.Lease(kKept),
                                        node.Lease(kKept)};
  const auto note_of = [&node](const LeaseRef& lease) {
    return Awaited(node.Wait({.job = lease.job})).note.value_or(JobNote());
  };
  node.enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::ResourceExhaustedError("full"));
  const auto waiting = node.Wait(leases[0].job);
  node.Do(TouchCommand{.leases = {leases[0]}, .lease = {}, .progress = ProgressView{7, too_long}});
  EXPECT_EQ(note_of(leases[0]).millionths, 7u);
  EXPECT_EQ(note_of(leases[0]).value, "");
  EXPECT_FALSE(waiting.has_value());
  node.Do(DeleteCommand{.leases = {leases[0], leases[1]},
                        .results = {{ResultKind::kText, too_long}, {ResultKind::kText, fits}}});
  node.Do(CompleteCommand{.held = leases[2], .result = {ResultKind::kText, too_long}});
  EXPECT_EQ(Awaited(waiting).job.ending, Ending::kDone);
  EXPECT_EQ(ResultOf(waiting), "the result was not stored because a disk was nearly full");
  EXPECT_EQ(note_of(leases[0]).result, ResultKind::kLost);
  EXPECT_EQ(note_of(leases[1]).value, fits);
  EXPECT_EQ(note_of(leases[2]).result, ResultKind::kLost);
  node.enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::OkStatus());
  node.Finish(leases[3], too_long);
  EXPECT_EQ(note_of(leases[3]).value, too_long);
}

TEST(JobWaits, AResultTakesTwoEntriesAndPrecedesTheReplyToItsDelete) {
  WaitingNode node;
  const LogIndex before = node.log().last();
  const auto reserve = node.Reserve("mail", absl::Seconds(30));
  node.events().RunUntilIdle();
  const JobId job = node.Add(kKept);
  const auto wait = node.Wait(job);
  node.reader().Pause();
  const DeleteCommand command = {.leases = {{job, reserve->outcome.grants.at(0).job.token}},
                                 .results = {{ResultKind::kText, "result"}}};
  bool was_answered = false;
  node.router().Execute(
      {.request = {}, .body = command},
      [&](const ExecuteResult&) { was_answered = wait.has_value(); }, kNoClient);
  node.events().RunUntilIdle();
  node.reader().Resume();
  EXPECT_TRUE(was_answered);
  EXPECT_EQ(ResultOf(wait), "result");
  EXPECT_EQ(node.log().last().value(), before.value() + 2);
}

TEST(JobWaits, NoResultIsAnsweredBeforeItsDeleteIsCommitted) {
  WaitingNode node;
  const LeaseRef lease = node.Lease(kKept);
  const auto wait = node.Wait(lease.job);
  node.log().SetCommits(ScriptedLog::Commits::kByHand);
  node.Execute(DeleteCommand{.leases = {lease}, .results = {{ResultKind::kText, "result"}}});
  node.events().RunUntilIdle();
  EXPECT_FALSE(wait.has_value());
  node.Commit();
  node.events().RunUntilIdle();
  EXPECT_EQ(ResultOf(wait), "result");
}

TEST(JobWaits, ADeleteOverSeveralShardsGivesEachJobItsResult) {
  WaitingNode node({.shards = 3});
  const std::vector<std::string> values = {"a", "b", "c", "d", "e"};
  DeleteCommand command = {.leases = {}, .worker = "host:1"};
  std::vector<Answer<QueryResult>> waits;
  for (uint32_t i = 0; i < values.size(); ++i) {
    command.leases.push_back(node.Lease(kKept, node.QueueIn((i + 2) % 3)));
    command.results.push_back({ResultKind::kText, values[i]});
    waits.push_back(node.Wait(command.leases.back().job));
  }
  node.Do(command);
  for (size_t i = 0; i < values.size(); ++i) {
    EXPECT_EQ(ResultOf(waits[i]), values[i]);
    EXPECT_EQ(Awaited(waits[i]).note.value_or(JobNote()).worker, "host:1");
  }
}

}  // namespace
}  // namespace holdfast
