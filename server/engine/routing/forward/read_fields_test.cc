// Nodes of two releases exchange these bytes during an upgrade. The hex of level 6 is what release
// 0.2.0 writes, so it never changes.

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

// Each flag that level 7 has extended is set.
QueryResult ResultOfLevel6() {
  QueryResult result;
  JobView& view = result.jobs.emplace_back();
  view.job.id = JobId(35);
  view.job.travel = Travel::kLetter;
  view.job.is_letter = true;
  view.job.part_of = BatchOrParent::OfBatch(BatchId(19));
  view.note = JobNote{.millionths = 5, .result = ResultKind::kLost, .statuses = "s"};
  view.keeps_record = true;
  QueueRecord& queue = result.queues.emplace_back();
  queue.name = "mail";
  queue.options.dead_letter_chain = true;
  queue.has_options = true;
  queue.keys_from = JobId(7);
  result.batches.push_back({.name = "june", .cancel_requested = true, .on_end = "end"});
  result.last_departure = LogTime::FromMicros(9);
  return result;
}

constexpr const char* kResultOfLevel6Hex =
    "0000012300000000000000000000000000000000000000000000000000000000000000000003010000130000000000"
    "0000000000010005040000000000000173010100046d61696c808040010100000000ffffffffffffffffff01000000"
    "0000000000000000000000000000000000000000000000000000000000000000070000000000000000000000000000"
    "00000000000000000000000000c8010000000000000000000100046a756e6500010000000000000080c0ddeec10200"
    "03656e640009";

QueryResult ResultFromWire(const std::string& bytes) {
  return DecodeQueryReply(QueueListQuery(), std::make_shared<const std::string>(bytes));
}

TEST(ReadFields, ResultOfLevel6KeepsItsBytes) {
  QueryResult result = ResultOfLevel6();
  EXPECT_EQ(absl::BytesToHexString(EncodeQueryReply(QueueListQuery(), result)), kResultOfLevel6Hex);
  // A flow that has gone back to 0 is not sent.
  result.queues[0].flow.Mutable() = {};
  EXPECT_EQ(absl::BytesToHexString(EncodeQueryReply(QueueListQuery(), result)), kResultOfLevel6Hex);

  const QueryResult back = ResultFromWire(absl::HexStringToBytes(kResultOfLevel6Hex));
  ASSERT_TRUE(back.status.ok()) << back.status;
  EXPECT_TRUE(Same(back.jobs.at(0).job, result.jobs[0].job));
  EXPECT_TRUE(back.jobs[0].note == result.jobs[0].note);
  EXPECT_TRUE(Same(back.queues.at(0), result.queues[0]));
  EXPECT_TRUE(back.batches == result.batches);
}

// The results of all queries share one layout.
TEST(ReadFields, EachPartOfAResultKeepsItsPlace) {
  QueryResult result;
  result.code = OutcomeCode::kJobNotFound;
  result.jobs.emplace_back().queue = "j";
  result.queues.emplace_back().name = "q";
  result.more = true;
  result.last = {2, 3};
  result.totals.queues = 4;
  result.replicas = {{.shard = ShardId(5), .applied = LogIndex(6)}};
  result.cluster_record = {7, "r"};
  result.default_retry.max_attempts = 8;
  result.now = LogTime::FromMicros(9);
  result.last_job = JobId(10);
  result.applied_time = LogTime::FromMicros(11);
  result.schedules = {{{"q", "s"}, {.version = 12}}};
  result.catalog = {{"k", 13, "v"}};
  result.catalog_stamp = 14;
  result.groups = {{.name = "g"}};
  result.last_group = "h";
  result.batches = {{.name = "b"}};
  result.lanes = {{.target = "t"}};
  result.last_departure = LogTime::FromMicros(15);
  result.missing_shards = {ShardId(16)};  // not sent
  const std::string hex =
      "000201000000000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "0000016a00000000000001000171000000000000ffffffffffffffffff01000000000000000000000000000000"
      "000000000000000000000000000000000000000000010203000000000000000400000000000000000000010500"
      "0600070172080000c80100090a0b01017101730c000000000000000001016b0d01760e0101670000000000ffff"
      "ffffffffffffff0100000001680100016200000000000000000080c0ddeec1020000010174000000000000000f";
  EXPECT_EQ(absl::BytesToHexString(EncodeQueryReply(QueueListQuery(), result)), hex);
}

TEST(ReadFields, EachLaterFieldRoundTripsAlone) {
  using Change = void (*)(QueryResult&);
  const Change changes[] = {
      [](QueryResult& r) { r.jobs[0].job.awaits_outbox = true; },
      [](QueryResult& r) { r.jobs[0].job.is_oversized = true; },
      [](QueryResult& r) { r.jobs[0].job.is_cancelled = true; },
      [](QueryResult& r) { r.jobs[0].job.tie = BatchTie::kStopping; },
      [](QueryResult& r) {
        r.jobs[0].note->follow_ups.push_back({"sms", 3, JobId(4), JobId(6)});
      },
      [](QueryResult& r) { r.queues[0].options.cancel_mode = CancelMode::kWait; },
      [](QueryResult& r) { r.queues[0].flow.Mutable().total_expired = 1; },
      [](QueryResult& r) { r.queues[0].flow.Mutable().waiting_letters = 1; },
      [](QueryResult& r) { r.queues[0].flow.Mutable().oversized_bytes = 1; },
      [](QueryResult& r) { r.queues[0].flow.Mutable().fence = 1; },
      [](QueryResult& r) { r.queues[0].retiming.Mutable().stage = RetimingStage::kReady; },
      [](QueryResult& r) { r.jobs[0].job.has_own_ttl = true; },
      [](QueryResult& r) { r.jobs[0].job.kin.stays_buried = 1; },
      [](QueryResult& r) { r.jobs[0].job.kin = UnpackKinship(UINT64_MAX); },
      [](QueryResult& r) { r.jobs[0].job.travel = Travel::kEnding; },
      [](QueryResult& r) { r.jobs[0].job.ending = Ending::kFailed; },
      [](QueryResult& r) { r.queues[0].flow.Mutable().suspended = 1; },
      [](QueryResult& r) { r.batches[0].is_strict = true; },
      [](QueryResult& r) { r.batches[0].failed_members = 1; },
      [](QueryResult& r) { r.batches[0].stopping = 1; },
      [](QueryResult& r) { r.jobs[0].job.has_lapsed = true; },
      [](QueryResult& r) { r.jobs[0].job.defers_letter = true; },
      [](QueryResult& r) { r.queues[0].options.cancel_mode = CancelMode::kNow; },
      [](QueryResult& r) { r.queues[0].retiming.Mutable().only_extends = true; },
      [](QueryResult& r) { r.batches[0].is_strict = r.batches[0].is_strict_by_default = true; },
  };
  int number = 0;
  for (const Change change : changes) {
    SCOPED_TRACE(number++);
    QueryResult sent = ResultOfLevel6();
    change(sent);
    const QueryResult back = ResultFromWire(EncodeQueryReply(QueueListQuery(), sent));
    ASSERT_TRUE(back.status.ok()) << back.status;
    EXPECT_TRUE(Same(back.jobs.at(0).job, sent.jobs[0].job));
    EXPECT_TRUE(back.jobs[0].note == sent.jobs[0].note);
    EXPECT_TRUE(Same(back.queues.at(0), sent.queues[0]));
    EXPECT_TRUE(back.batches == sent.batches);
  }
}

TEST(ReadFields, StepRowsFollowTheSharedLayout) {
  QueryResult sent;
  sent.jobs.emplace_back().job.kin.steps = 2;
  const std::string shared = EncodeQueryReply(StepListQuery(), sent);
  EXPECT_EQ(shared, EncodeQueryReply(JobQuery(), sent));
  sent.step_rows = {"a", "bc"};
  const auto bytes = std::make_shared<const std::string>(EncodeQueryReply(StepListQuery(), sent));
  EXPECT_EQ(*bytes, shared + absl::HexStringToBytes("020161026263"));
  EXPECT_EQ(DecodeQueryReply(StepListQuery(), bytes).step_rows, sent.step_rows);
  EXPECT_TRUE(absl::IsUnknown(DecodeQueryReply(JobQuery(), bytes).status));
}

TEST(ReadFields, ProspectHasItsTurnsBesideAFlagOfLevel6) {
  for (const int flags : {0, 1, 2, 3}) {
    const Prospect sent = {.remembers = (flags & 1) != 0, .takes_turns = (flags & 2) != 0};
    const std::string bytes = EncodeProspectReply(sent);
    EXPECT_EQ(absl::BytesToHexString(bytes), "00000" + std::to_string(flags));
    const auto back = DecodeProspectReply(bytes);
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(back->remembers, sent.remembers);
    EXPECT_EQ(back->takes_turns, sent.takes_turns);
  }
  EXPECT_FALSE(DecodeProspectReply(absl::HexStringToBytes("000004")).ok());
}

TEST(ReadFields, JobQueryHasItsOutboxEntriesBesideAFlagOfLevel6) {
  const std::string head = "100100ac0200000000";
  for (const int flags : {0, 1, 2, 3}) {
    const JobQuery sent = {
        .job = JobId(300), .with_payload = (flags & 1) != 0, .with_outbox_entry = (flags & 2) != 0};
    EXPECT_EQ(absl::BytesToHexString(EncodeReadRequest(Query(sent))),
              head + "0" + std::to_string(flags));
  }
  EXPECT_TRUE(
      absl::IsInvalidArgument(DecodeReadRequest(absl::HexStringToBytes(head + "04")).status()));
}

}  // namespace
}  // namespace holdfast
