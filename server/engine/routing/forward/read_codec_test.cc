// A Fields function stops compiling when a struct gets a member. These tests find one that it names
// but does not carry, because they fill and compare the structs without it.

#include "server/engine/routing/forward/read_codec.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "gtest/gtest.h"
#include "server/engine/engine.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

auto ReadTie(const JobQuery& v) {
  return std::tie(v.job, v.stale, v.failures_max, v.with_finished, v.with_note, v.with_payload,
                  v.with_outbox_entry);
}
auto ReadTie(const JobKeyQuery& v) {
  return std::tie(v.queue, v.dedup_key, v.stale, v.failures_max, v.with_finished, v.with_note,
                  v.with_payload);
}
auto ReadTie(const StepListQuery& v) {
  return std::tie(v.job, v.first, v.stale, v.with_outbox_entry);
}
auto ReadTie(const JobListQuery& v) {
  return std::tie(v.queue, v.state, v.after, v.limit, v.payload_bytes_max, v.stale, v.failures_max,
                  v.order, v.group, v.in_turn, v.finished, v.with_notes);
}
auto ReadTie(const QueueQuery& v) { return std::tie(v.queue, v.stale); }
auto ReadTie(const QueueListQuery& v) { return std::tie(v.after, v.prefix, v.limit, v.stale); }
auto ReadTie(const TotalsQuery& v) { return std::tie(v.stale); }
auto ReadTie(const ClusterRecordQuery& v) { return std::tie(v.stale); }
auto ReadTie(const CatalogQuery& v) { return std::tie(v.prefix, v.after, v.limit, v.stale); }
auto ReadTie(const ScheduleQuery& v) { return std::tie(v.queue, v.name, v.stale); }
auto ReadTie(const ScheduleListQuery& v) { return std::tie(v.queue, v.after, v.limit, v.stale); }
auto ReadTie(const GroupListQuery& v) {
  return std::tie(v.queue, v.name, v.prefix, v.after, v.only_waiting, v.limit, v.stale,
                  v.only_overridden, v.order);
}
auto ReadTie(const BatchListQuery& v) {
  return std::tie(v.queue, v.name, v.after_queue, v.after_name, v.only_running, v.limit, v.stale);
}
auto ReadTie(const LaneListQuery& v) { return std::tie(v.source, v.limit, v.stale); }
auto ReadTie(const JobView& v) {
  return std::tie(v.queue, v.payload.bytes, v.failures, v.group, v.batch, v.note, v.keeps_record);
}
auto ReadTie(const ReplicaView& v) { return std::tie(v.shard, v.leading, v.applied, v.state_hash); }
auto ReadTie(const ScheduleView& v) { return std::tie(v.key, v.row); }
auto ReadTie(const CatalogEntry& v) { return std::tie(v.key, v.version, v.value); }
auto ReadTie(const JobGroupView& v) {
  return std::tie(v.name, v.counts, v.wait, v.wait_end, v.holding_job, v.next_job, v.next_created,
                  v.overrides);
}
auto ReadTie(const LaneView& v) {
  return std::tie(v.target, v.source, v.entries, v.bytes, v.state, v.waited);
}
auto ReadTie(const QueryResult& v) {
  return std::tie(v.status, v.code, v.more, v.last, v.cluster_record.version,
                  v.cluster_record.record, v.default_retry, v.defaults_differ, v.now, v.last_job,
                  v.applied_time, v.catalog_stamp, v.last_group, v.batches, v.last_departure);
}
auto ReadTie(const RequestIdentity& v) {
  return std::tie(v.session, v.sequence, v.floor, v.digest_high, v.digest_low, v.lifetime, v.slot);
}
auto ReadTie(const PeerWait& v) {
  return std::tie(v.id, v.queue, v.request.job, v.request.wait, v.request.known_progress,
                  v.request.scope, v.request.client);
}
auto ReadTie(const WaitNews& v) { return std::tie(v.id, v.kind, v.value); }
auto ReadTie(const ReplicasQuery&) { return std::tie(); }
auto ReadTie(const StandbyBarrierQuery& v) { return std::tie(v.is_urgent); }

template <class Item>
bool AreTiedAlike(const std::vector<Item>& a, const std::vector<Item>& b) {
  return std::ranges::equal(a, b,
                            [](const Item& x, const Item& y) { return ReadTie(x) == ReadTie(y); });
}

class RandomReads : public RandomValues {
 public:
  using RandomValues::RandomValues;

  std::string Text() { return std::string(Bytes(12)); }
  bool Flag() { return prng().Chance(1, 2); }
  uint32_t Limit() { return 1 + static_cast<uint32_t>(prng().Below(1000)); }

  std::vector<Query> Queries() {
    return {
        JobQuery{JobId(Number()), Flag(), Number32(), Flag(), Flag(), Flag(), Flag()},
        JobListQuery{Text(),
                     JobState::kDelayed,
                     {Number(), Number()},
                     Limit(),
                     Number(),
                     Flag(),
                     Number32(),
                     SetOrder::kDescending,
                     Text(),
                     Flag(),
                     false,
                     Flag()},
        JobListQuery{.queue = Text(), .state = JobState::kBuried, .after = {}, .finished = true},
        QueueQuery{Text(), Flag()},
        QueueListQuery{Text(), Text(), Limit(), Flag()},
        TotalsQuery{Flag()},
        ReplicasQuery(),
        ClusterRecordQuery{Flag()},
        CatalogQuery{Text(), Text(), Limit() - 1, Flag()},
        ScheduleQuery{Text(), Text(), Flag()},
        ScheduleListQuery{Text(), {Text(), Text()}, Limit(), Flag()},
        GroupListQuery{Text(), Text(), Text(), Text(), Flag(), Limit(), Flag(), Flag(),
                       static_cast<GroupOrder>(Number() % 3)},
        BatchListQuery{Text(), Text(), Text(), Text(), Flag(), Limit(), Flag()},
        LaneListQuery{Text(), Limit(), Flag()},
        JobKeyQuery{Text(), "k" + Text(), Flag(), Number32(), Flag(), Flag(), Flag()},
        StepListQuery{JobId(Number()), Number32(), Flag(), Flag()},
        StandbyBarrierQuery{.is_urgent = Flag()}};
  }

  JobView View() {
    JobView view = {
        AnyJob(JobId(Number())), Text(), {nullptr, Bytes(50)}, {}, Text(), Text(), Note(), Flag()};
    view.note->millionths %= kNoFraction + 1;
    if (Flag()) view.note.reset();
    view.failures.push_back({Number32(), FailureCause::kWorkerLost, Time(), Number32(),
                             NodeId(Number()), Text(), Text(), Text(), Text()});
    return view;
  }

  QueryResult Result() {
    QueryResult result;
    result.code = OutcomeCode::kBatchNotFound;
    result.jobs = {View(), View()};
    result.queues = {Queue(), Queue()};
    result.queues[0].finished.Mutable() = {Number(), Number()};
    result.more = Flag();
    result.last = {Number(), Number()};
    std::array<uint64_t, sizeof(ShardTotals) / sizeof(uint64_t)> totals = {};
    for (uint64_t& total : totals) total = Number();
    result.totals = std::bit_cast<ShardTotals>(totals);
    result.replicas = {{ShardId(Number32()), Flag(), LogIndex(Number()), Number()}};
    result.cluster_record = {Number(), Text()};
    result.default_retry = Retry();
    result.defaults_differ = Flag();
    result.now = Time();
    result.last_job = JobId(Number());
    result.applied_time = Time();
    result.schedules = {{{Text(), Text()},
                         {Number(), Text(), Time(), Duration(), Time(), JobId(Number()), Number(),
                          Number(), Number()}}};
    result.catalog = {{Text(), Number(), Text()}};
    result.catalog_stamp = Number();
    result.groups = {{Text(),
                      {Number(), Number(), Number(), Number()},
                      GroupWait::kPaused,
                      Time(),
                      JobId(Number()),
                      JobId(Number()),
                      Time(),
                      Overrides()}};
    result.last_group = Text();
    result.batches = {{Text(),
                       Text(),
                       BatchState::kFinished,
                       Flag(),
                       {Number(), Number(), Number(), Number()},
                       Number(),
                       Time(),
                       Time(),
                       Duration(),
                       Text(),
                       Text(),
                       Flag(),
                       Flag() ? Number() : 0,
                       Flag() ? Number() : 0}};
    result.lanes = {{Text(),
                     Text(),
                     Number(),
                     Number(),
                     {Time(), Time(), OutcomeCode::kOutboxFull},
                     Duration()}};
    result.last_departure = Time();
    return result;
  }
};

template <class Body>
Body AfterReadTrip(const Body& body) {
  const absl::StatusOr<ReadRequest> decoded = DecodeReadRequest(EncodeReadRequest(body));
  CHECK_EQ(decoded.status(), absl::OkStatus());
  return std::get<Body>(*decoded);
}

QueryResult DecodeAnswerTo(const Query& query, const std::string& bytes) {
  return DecodeQueryReply(query, std::make_shared<const std::string>(bytes));
}

const Query kTwoQueuesQuery = QueueListQuery{.after = "", .prefix = "", .limit = 2};

TEST(ReadCodec, EveryQueryKeepsEveryField) {
  RandomReads random(1);
  for (int round = 0; round < 30; ++round) {
    std::vector<bool> is_covered(std::variant_size_v<Query>);
    for (const Query& query : random.Queries()) {
      is_covered[query.index()] = true;
      const Query back = AfterReadTrip(query);
      ASSERT_EQ(back.index(), query.index());
      const auto is_same = [&back]<class Asked>(const Asked& asked) {
        return ReadTie(asked) == ReadTie(std::get<Asked>(back));
      };
      ASSERT_TRUE(std::visit(is_same, query)) << query.index();
    }
    ASSERT_EQ(std::ranges::count(is_covered, false), 0);
  }
}

TEST(ReadCodec, ResultKeepsEveryField) {
  RandomReads random(2);
  for (int round = 0; round < 200; ++round) {
    const QueryResult sent = random.Result();
    const QueryResult back =
        DecodeAnswerTo(kTwoQueuesQuery, EncodeQueryReply(kTwoQueuesQuery, sent));
    ASSERT_TRUE(ReadTie(back) == ReadTie(sent)) << back.status;
    ASSERT_TRUE(AreTiedAlike(back.jobs, sent.jobs));
    for (size_t i = 0; i < 2; ++i) {
      ASSERT_TRUE(Same(back.jobs.at(i).job, sent.jobs[i].job));
      ASSERT_TRUE(Same(back.queues.at(i), sent.queues[i]));
      ASSERT_EQ(back.queues[i].finished.empty(), sent.queues[i].finished.empty());
      ASSERT_TRUE(*back.queues[i].finished == *sent.queues[i].finished);
    }
    ASSERT_EQ(std::memcmp(&back.totals, &sent.totals, sizeof(ShardTotals)), 0);
    ASSERT_TRUE(AreTiedAlike(back.replicas, sent.replicas));
    ASSERT_TRUE(AreTiedAlike(back.schedules, sent.schedules));
    ASSERT_TRUE(AreTiedAlike(back.catalog, sent.catalog));
    ASSERT_TRUE(AreTiedAlike(back.groups, sent.groups));
    ASSERT_TRUE(AreTiedAlike(back.lanes, sent.lanes));
  }
}

TEST(ReadCodec, ProspectsAndWaitsKeepEveryField) {
  const ProspectQuery query = {{"a", "b"}, 7, {{}, 0, 0, 4, 5, LogDuration::Micros(6), {1, 3, 2}}};
  // An older node reads a slot as a session.
  EXPECT_EQ(EncodeReadRequest(query),
            EncodeReadRequest(
                ProspectQuery{{"a", "b"}, 7, {SessionId(1), 2, 3, 4, 5, LogDuration::Micros(6)}}));
  const ProspectQuery query_back = AfterReadTrip(query);
  EXPECT_EQ(query_back.queues, query.queues);
  EXPECT_EQ(query_back.max, 7u);
  EXPECT_TRUE(ReadTie(query_back.request) == ReadTie(query.request));

  const Prospect prospect = {{{{1, LogTime::FromMicros(2), JobId(3), 4}}}, true};
  const absl::StatusOr<Prospect> prospect_back = DecodeProspectReply(EncodeProspectReply(prospect));
  ASSERT_TRUE(prospect_back.ok());
  EXPECT_TRUE(prospect_back->offer.heads == prospect.offer.heads && prospect_back->remembers);

  const AddWaits add = {
      {ReplicaId(1), 2},
      {{WaitId(3), {JobId(4), absl::Hours(24 * 365), 0, "scope", ClientKey(5)}, "queue"}, {}}};
  EXPECT_TRUE(AreTiedAlike(AfterReadTrip(add).waits, add.waits));
  const WaitReply reply = {9, {{WaitId(1), WaitNews::Kind::kAgain, "value"}}};
  const absl::StatusOr<WaitReply> reply_back = DecodeWaitReply(EncodeWaitReply(reply));
  ASSERT_TRUE(reply_back.ok());
  EXPECT_TRUE(reply_back->session == 9 && AreTiedAlike(reply_back->news, reply.news));
}

TEST(ReadCodec, BytesAreAsDocumented) {
  const auto hex = [](const std::string& bytes) { return absl::BytesToHexString(bytes); };
  EXPECT_EQ(hex(EncodeReadRequest(Query(JobQuery{.job = JobId(300)}))), "100100ac020000000001");
  EXPECT_EQ(hex(EncodeReadRequest(Query(JobKeyQuery{.queue = "q", .dedup_key = "k"}))),
            "10010d0171016b0000000001");
  EXPECT_EQ(hex(EncodeReadRequest(Query(StepListQuery{JobId(300), 7, false, true}))),
            "10010eac02070001");
  EXPECT_EQ(hex(EncodeReadRequest(Query(StandbyBarrierQuery()))), "10010f00");
  EXPECT_EQ(hex(EncodeReadRequest(AddWaits{.session = {ReplicaId(2), 5}})), "1201020500");
  EXPECT_EQ(hex(EncodeReadRequest(CancelWaits{{ReplicaId(2), 5}, {WaitId(3)}})), "130102050103");
  EXPECT_EQ(hex(EncodeQueryReply(TotalsQuery(), FailedQuery(absl::UnavailableError("no")))),
            "0e026e6f");
  EXPECT_EQ(DecodeAnswerTo(TotalsQuery(), "\x0e\x02no").status, absl::UnavailableError("no"));
  // Other nodes read these, so a change of the layout needs a new version.
  EXPECT_EQ(hex(EncodeQueryReply(TotalsQuery(), QueryResult())),
            std::string(62, '0') + "c801" + std::string(24, '0'));
}

TEST(ReadCodec, RequestsOutOfRangeAreRefused) {
  const std::vector<ReadRequest> requests = {
      Query(GroupListQuery{.limit = 0}),
      Query(JobKeyQuery{.queue = "q"}),
      Query(JobKeyQuery{.queue = "q", .dedup_key = std::string(256, 'k')}),
      Query(LaneListQuery{.limit = kReadItemsMax + 1}),
      Query(JobListQuery{.queue = "q", .state = static_cast<JobState>(kJobStates), .after = {}}),
      Query(JobListQuery{.queue = "q", .after = {}, .finished = true}),
      ProspectQuery(),
      ProspectQuery{.queues = {"q"}, .max = 0},
      AddWaits{.waits = {{.request = {.wait = absl::InfiniteDuration()}}}},
      CancelWaits{.ids = std::vector<WaitId>(kReadItemsMax + 1)}};
  for (const ReadRequest& request : requests) {
    EXPECT_TRUE(absl::IsInvalidArgument(DecodeReadRequest(EncodeReadRequest(request)).status()));
  }
  std::string later = EncodeReadRequest(Query(TotalsQuery()));
  ++later[1];
  EXPECT_FALSE(DecodeReadRequest(later).ok());
}

TEST(ReadCodec, CutExtendedAndMisshapenResultsAreRefused) {
  const std::string bytes = EncodeQueryReply(kTwoQueuesQuery, RandomReads(3).Result());
  for (size_t size = 0; size < bytes.size(); ++size) {
    ASSERT_TRUE(absl::IsUnknown(DecodeAnswerTo(kTwoQueuesQuery, bytes.substr(0, size)).status));
  }
  EXPECT_TRUE(absl::IsUnknown(DecodeAnswerTo(kTwoQueuesQuery, bytes + '\0').status));
  EXPECT_TRUE(absl::IsUnknown(DecodeAnswerTo(QueueQuery(), bytes).status));
  for (const Query& query : {Query(JobQuery()), Query(JobKeyQuery()), Query(StepListQuery())}) {
    EXPECT_TRUE(absl::IsUnknown(DecodeAnswerTo(query, EncodeQueryReply(query, {})).status));
  }
}

// A reader would ask again forever after an empty page.
TEST(ReadCodec, PageOfStepsIsEmptyExactlyAtTheEnd) {
  QueryResult result;
  result.jobs.emplace_back().job.kin.steps = 2;
  const auto is_accepted = [&result](uint32_t first) {
    const StepListQuery query = {.first = first};
    return DecodeAnswerTo(query, EncodeQueryReply(query, result)).status.ok();
  };
  EXPECT_FALSE(is_accepted(1));
  EXPECT_TRUE(is_accepted(2));
  result.step_rows = {"row"};
  EXPECT_TRUE(is_accepted(1));
  EXPECT_FALSE(is_accepted(2));
}

}  // namespace
}  // namespace holdfast
