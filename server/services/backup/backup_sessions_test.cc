#include "server/services/backup/backup_sessions.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/status_macros.h"
#include "base/testing/simulated_executor.h"
#include "queue/model/feature_level.h"
#include "server/engine/testing/sample_shard.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

// Answers at once from one shard.
class OneShardEngine final : public Engine {
 public:
  explicit OneShardEngine(SampleShard* shard) : shard_(shard) {}

  std::vector<LogDuration> pauses;  // that were asked for

 private:
  void Ask(Query, QueryDone done) override {
    QueryResult result;
    result.totals = shard_->machine().totals();
    std::move(done)(std::move(result));
  }
  void Execute(const Command& command, ExecuteDone done, ClientKey) override {
    pauses.push_back(std::get<PutOutboxCommand>(command.body).pause.value());
    shard_->Apply(command.body);
    std::move(done)(ExecuteResult());
  }
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }

  SampleShard* const shard_;
};

class Sessions : public testing::Test {
 protected:
  Sessions() {
    shard_.Apply(RaiseLevelCommand{kLevelOfOutbox});
    shard_.Enqueue("q", {std::string(1 << 20, 'x')});
    EXPECT_TRUE(shard_.Flush().ok());
  }

  BackupSessions::Parts MakeParts() {
    backup::v1::Header header;
    header.set_shards(1);
    return {
        .cut = {.clocks = &clocks_,
                .engine = &engine_,
                .store = &store_,
                .find_position = [this](ShardId, auto, auto done) { done(shard_.applied().index); },
                .flush_soon = [this] { flush_wanted_ = true; }},
        .describe = [header] { return header; },
        .disk_has_room = [this] { return has_room_; }};
  }
  // Whether the backup is ready.
  absl::StatusOr<bool> Begin(uint64_t id) {
    backup::v1::BeginBackupRequest request;
    request.set_backup_id(id);
    backup::v1::BeginBackupResponse response;
    RETURN_IF_ERROR(sessions_.Begin(request, &response));
    return response.has_header();
  }
  absl::StatusOr<std::string> Read(uint64_t chunk, ShardId shard = ShardId(0)) {
    backup::v1::ReadBackupRequest request;
    request.set_backup_id(1);
    request.set_shard(shard.value());
    request.set_chunk(chunk);
    absl::StatusOr<backup::v1::ReadBackupResponse> response;
    sessions_.Read(request, [&](auto answer) { response = std::move(answer); });
    RETURN_IF_ERROR(response.status());
    return response->chunk();
  }
  OutcomeCode Deliver() { return shard_.Apply(DeliverCommand{.transfer = ++transfers_}).code; }
  // Begins a backup, which then waits for a flush.
  void BeginWithOutboxEntry() {
    const JobId job = shard_.Enqueue("q", {"moves"}).items[0].job;
    shard_.Apply(MoveCommand{.queue = "q", .moves = {{.job = job, .target = "other"}}});
    EXPECT_FALSE(Begin(1).value());
  }
  absl::StatusOr<bool> FlushAndBegin() {
    RETURN_IF_ERROR(shard_.Flush());
    return Begin(1);
  }
  void Pass(int64_t micros) {
    events_.RunFor(micros);
    sessions_.Expire();
  }

  EventQueue events_;
  SimulatedExecutor clocks_{&events_};
  MemoryStateStore store_;
  SampleShard shard_{&store_, ShardId(0), 1};
  OneShardEngine engine_{&shard_};
  uint64_t transfers_ = 0;
  bool flush_wanted_ = false;
  bool has_room_ = true;
  BackupSessions sessions_{MakeParts()};
};

TEST_F(Sessions, PinWaitsForAcknowledgedChangesAndIgnoresLaterOnes) {
  shard_.Enqueue("q", {"acknowledged"});
  const LogIndex acknowledged = shard_.applied().index;
  EXPECT_FALSE(Begin(1).value());
  EXPECT_TRUE(flush_wanted_);
  EXPECT_FALSE(Read(0).ok());
  ASSERT_TRUE(shard_.Flush().ok());
  shard_.Enqueue("q", {"later"});
  EXPECT_TRUE(Begin(1).value());
  ASSERT_TRUE(shard_.Flush().ok());
  EXPECT_EQ(DecodeChunk(Read(0).value())->descriptor->index, acknowledged);
  sessions_.End(1);
  EXPECT_TRUE(engine_.pauses.empty());
}

TEST_F(Sessions, TrafficAfterTheBarrierCausesAnotherTryWithAPause) {
  Deliver();
  EXPECT_FALSE(Begin(1).value());
  Deliver();
  EXPECT_FALSE(FlushAndBegin().value());
  EXPECT_EQ(Deliver(), OutcomeCode::kOutboxPaused);
  EXPECT_TRUE(FlushAndBegin().value());
  EXPECT_EQ(Deliver(), OutcomeCode::kOk);
}

TEST_F(Sessions, AbandonedBackupEndsItsPause) {
  BeginWithOutboxEntry();
  EXPECT_EQ(Deliver(), OutcomeCode::kOutboxPaused);
  sessions_.End(1);
  EXPECT_EQ(Deliver(), OutcomeCode::kOk);
}

TEST_F(Sessions, PauseGrowsIfATryOutlastsIt) {
  BeginWithOutboxEntry();
  Pass(CutSearch::kFirstPause.micros());
  shard_.Apply(PutOutboxCommand{.pause = LogDuration()});
  Deliver();
  EXPECT_FALSE(FlushAndBegin().value());
  EXPECT_TRUE(FlushAndBegin().value());
  EXPECT_EQ(engine_.pauses,
            (std::vector{LogDuration::Seconds(10), LogDuration::Seconds(20), LogDuration()}));
}

TEST_F(Sessions, BackupFailsIfOthersKeepEndingItsPause) {
  BeginWithOutboxEntry();
  absl::StatusOr<bool> ready = false;
  for (int i = 0; i < CutSearch::kTriesMax && ready.ok(); ++i) {
    shard_.Apply(PutOutboxCommand{.pause = LogDuration()});
    Deliver();
    ready = FlushAndBegin();
  }
  EXPECT_TRUE(absl::IsAborted(ready.status()));
  EXPECT_EQ(Deliver(), OutcomeCode::kOk);
}

TEST_F(Sessions, ChunksCanBeRepeatedButNotSkipped) {
  ASSERT_TRUE(Begin(1).value());
  EXPECT_TRUE(absl::IsInvalidArgument(Read(1).status()));
  ASSERT_TRUE(Read(0).ok());
  const std::string second = Read(1).value();
  EXPECT_TRUE(Read(1).value() == second);
  EXPECT_TRUE(absl::IsInvalidArgument(Read(3).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Read(0, ShardId(1)).status()));
  EXPECT_TRUE(Read(2).ok());
}

TEST_F(Sessions, OnlyIdleBackupsMakeRoomAtTheLimit) {
  for (uint64_t id = 1; id <= BackupSessions::kSessionsMax; ++id) ASSERT_TRUE(Begin(id).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(Begin(99).status()));
  Pass(BackupSessions::kYieldMicros);
  EXPECT_TRUE(Read(0).ok());
  EXPECT_TRUE(Begin(99).ok());
  EXPECT_TRUE(Read(1).ok());
}

TEST_F(Sessions, IdleBackupEnds) {
  ASSERT_TRUE(Begin(1).ok());
  Pass(BackupSessions::kIdleMicrosMax + 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Read(0).status()));
}

TEST_F(Sessions, BusyBackupEndsWhenItIsTooOld) {
  ASSERT_TRUE(Begin(1).ok());
  while (events_.now_micros() < BackupSessions::kAgeMicrosMax) {
    Pass(BackupSessions::kIdleMicrosMax);
    ASSERT_TRUE(Read(0).ok());
  }
  Pass(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Read(0).status()));
}

TEST_F(Sessions, FullDiskEndsAndRefusesBackups) {
  ASSERT_TRUE(Begin(1).ok());
  has_room_ = false;
  Pass(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Read(0).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Begin(2).status()));
}

}  // namespace
}  // namespace holdfast
