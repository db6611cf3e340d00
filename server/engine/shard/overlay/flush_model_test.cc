// The overlay, the batches and the cold reader against a model that is a few maps: whatever
// changes when, and however flushes, releases and fetches cross, the rows of the store are exactly
// those of the model at the last flush, and what is not dirty is what the store says.

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/shard/overlay/flush_batch.h"
#include "server/engine/shard/overlay/note_reader.h"
#include "server/engine/shard/overlay/step_reader.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

constexpr ShardId kShard(1);
constexpr uint32_t kShards = 4;
constexpr uint64_t kQueues = 3;

// The state at one moment, and the rows it should have.
struct Model {
  struct JobAndPayload {
    Job job;
    std::string payload;
    std::optional<JobNote> note = std::nullopt;
    std::vector<std::string> step_rows = {};
  };
  std::map<JobId, JobAndPayload> jobs;
  std::map<std::pair<QueueId, std::string>, DedupRecord> dedups;
  std::map<GroupId, GroupRecord> groups;
  std::map<QueueId, QueueRecord> queues;
  std::map<uint64_t, SmallRow> small_rows;  // by the argument of KeyOf
  AppliedRow applied;
};

using Rows = std::map<std::pair<Table, std::string>, std::string>;

SmallRowKey KeyOf(uint64_t n) {
  if (n == 0) return OutboxKey{};
  if (n < 3) return ChannelKey{ShardId(static_cast<uint32_t>(n))};
  if (n < 6) return BatchKey{BatchId(n)};
  return HolderKey{{NodeId(1), 1, n}};
}

SmallRow AnyRowOf(const SmallRowKey& key, Prng* prng) {
  if (std::holds_alternative<OutboxKey>(key)) return OutboxRow{.traffic = prng->Next()};
  if (std::holds_alternative<ChannelKey>(key)) return ChannelRow{.acknowledged = prng->Next()};
  if (std::holds_alternative<BatchKey>(key)) return BatchRow{.arriving = prng->Next()};
  return HolderRow{prng->Below(3), prng->Next()};
}

Rows RowsOf(const Model& model) {
  Rows rows;
  rows[{Table::kMeta, LayoutKey(kShard)}] = EncodeLayoutRow(kLayoutVersion);
  rows[{Table::kMeta, AppliedKey(kShard)}] = EncodeAppliedRow(model.applied);
  for (const auto& [id, entry] : model.jobs) {
    rows[{Table::kJob, JobRowKey(kShard, id)}] = EncodeJobRow(entry.job);
    rows[{Table::kPayload, JobRowKey(kShard, id)}] = entry.payload;
    if (entry.note) rows[{Table::kPayload, NoteRowKey(kShard, id)}] = EncodeNoteRow(*entry.note);
    for (uint32_t number = 0; number < entry.step_rows.size(); ++number) {
      rows[{Table::kMeta, StepRowKey(kShard, id, number)}] = entry.step_rows[number];
    }
    for (const IndexPlace& place : IndexPlacesOf(id, PlacesOf(entry.job))) {
      rows[{Table::kIndex, IndexKey(kShard, place.set, place.key)}] =
          EncodeJobIndexRow(place.key, id);
    }
  }
  for (const auto& [key, record] : model.dedups) {
    rows[{Table::kMeta, DedupRowKey(kShard, key.first, key.second)}] = EncodeDedupRow(record);
    const SetRef set = {SetKind::kDedup, key.first, 0, Holder()};
    rows[{Table::kIndex, IndexKey(kShard, set, {record.expires.micros(), record.job.value()})}] =
        EncodeDedupIndexRow(key.second);
  }
  for (const auto& [id, group] : model.groups) {
    AppendGroupRow(&rows[{Table::kMeta, GroupRowKey(kShard, id)}], group);
    rows[{Table::kMeta, GroupNameKey(kShard, group.queue, group.name)}] = EncodeGroupIdRow(id);
    for (const IndexPlace& place : IndexPlacesOf(id, group.queue, group.places)) {
      rows[{Table::kIndex, IndexKey(kShard, place.set, place.key)}] = EncodeGroupIdRow(id);
    }
  }
  for (const auto& [id, record] : model.queues) {
    rows[{Table::kMeta, QueueRowKey(kShard, id)}] = EncodeQueueRow(record);
  }
  for (const auto& [n, row] : model.small_rows) {
    rows[{Table::kMeta, SmallRowKeyBytes(kShard, KeyOf(n))}] = EncodeSmallRow(row);
  }
  return rows;
}

Rows RowsOf(const StateSnapshot& snapshot) {
  Rows rows;
  const KeyRange range = ShardRange(kShard);
  for (const Table table : kAllTables) {
    const ScanRange all = {
        .begin = range.begin, .end = range.end, .rows_max = 1'000'000, .bytes_max = UINT64_MAX};
    const auto end = snapshot.Scan(table, all, [&](std::string_view key, std::string_view value) {
      rows[{table, std::string(key)}] = value;
      return true;
    });
    EXPECT_TRUE(end.ok() && end->reached_end);
  }
  return rows;
}

class FlushModelTest : public ::testing::Test {
 protected:
  explicit FlushModelTest() : overlay_(kShard, kShards) {}

  Job AnyChange(Job job) {
    job.queue = QueueId(1 + prng_.Below(kQueues));
    job.state = static_cast<JobState>(prng_.Below(kJobStates));
    job.priority = static_cast<uint32_t>(prng_.Below(4));
    job.epoch = static_cast<uint32_t>(prng_.Below(2));
    job.due = LogTime::FromMicros(job.state == JobState::kReady ? 0 : 1 + prng_.Below(50));
    if (job.state == JobState::kReady && prng_.Chance(1, 3)) {
      job.due = LogTime::FromMicros((1 + prng_.Below(3)) << 40 | job.id.value());  // at the back
    }
    job.expires = prng_.Chance(1, 2) ? LogTime::Never() : LogTime::FromMicros(prng_.Below(50));
    job.holder = {NodeId(prng_.Below(2)), 1, prng_.Below(3)};
    job.attempts = static_cast<uint32_t>(prng_.Next());
    job.reserves = static_cast<uint32_t>(prng_.Below(2));
    job.group = GroupId(prng_.Below(3));
    job.part_of = BatchOrParent::OfBatch(BatchId(prng_.Below(3)));
    job.travel = prng_.Chance(1, 4) ? Travel::kMove : Travel::kNone;
    job.ending = prng_.Chance(1, 4) ? Ending::kDone : Ending::kNone;
    return job;
  }

  // Reports a change of the job. Its note may change too, to a small one, a large one or none. It
  // may gain steps, or lose them in a restart.
  void Report(const JobPlaces* before, Model::JobAndPayload* entry) {
    const bool changes_note = prng_.Chance(1, 2);
    if (changes_note && entry->note.has_value() && prng_.Chance(1, 2)) {
      entry->note.reset();
    } else if (changes_note) {
      entry->note =
          JobNote{.value = std::string(prng_.Below(400), 'r'), .successor = JobId(prng_.Next())};
    }
    entry->job.note_bytes = entry->note ? BytesOf(*entry->note) : 0;
    if (entry->job.kin.steps != 0 && prng_.Chance(1, 4)) {
      overlay_.StepsGone(entry->job.id, entry->job.kin.steps);
      entry->job.kin.steps = 0;
      entry->step_rows.clear();
    }
    for (uint64_t n = prng_.Chance(2, 3) ? 0 : prng_.Between(1, 2); n > 0; --n) {
      const StepRow row = {LogTime::FromMicros(prng_.Next()), EncodeStep({.name = "a"})};
      overlay_.StepAdded(entry->job.id, entry->job.kin.steps++, row);
      entry->step_rows.push_back(EncodeStepRow(row));
    }
    overlay_.JobChanged(entry->job.id, before, &entry->job);
    if (changes_note) overlay_.NoteChanged(entry->job.id, entry->note ? &*entry->note : nullptr);
  }

  // One entry: some new jobs, and some changes of others, each reported once.
  void Drain() {
    std::set<JobId> touched;
    for (uint64_t i = prng_.Below(6); i > 0 && !model_.jobs.empty(); --i) {
      auto slot = model_.jobs.lower_bound(JobId(prng_.Below(next_ * kShards)));
      if (slot == model_.jobs.end() || !touched.insert(slot->first).second) continue;
      const JobPlaces before = PlacesOf(slot->second.job);
      if (prng_.Chance(1, 3)) {
        overlay_.JobChanged(slot->first, &before, nullptr);
        if (slot->second.note) overlay_.NoteChanged(slot->first, nullptr);
        const uint32_t steps = slot->second.job.kin.steps;
        if (steps != 0) overlay_.StepsGone(slot->first, steps);
        model_.jobs.erase(slot);
      } else {
        slot->second.job = AnyChange(slot->second.job);
        Report(&before, &slot->second);
      }
    }
    DrainDedups();
    DrainGroup();
    DrainRecords();
    Enqueue();
    model_.applied = {LogIndex(model_.applied.index.value() + 1), Term(1), prng_.Next()};
  }

  void Enqueue() {
    const uint64_t count = prng_.Below(prng_.Chance(1, 10) ? 40 : 4);
    EnqueueEncoder encoder(RequestIdentity(), "q", 0);
    for (uint64_t i = 0; i < count; ++i) {
      const std::string body(prng_.Below(300), static_cast<char>('a' + prng_.Below(26)));
      PayloadView payload;
      payload.body = body;
      encoder.Add(JobSpec(), payload);
    }
    const std::string command = std::move(encoder).Finish();
    const EntryBuffer entry = BuildEntry(LogTime::FromMicros(1), {std::string_view(command)});
    DecodedCommand decoded;
    ASSERT_TRUE(EntryReader::Open(*entry)->Next(&decoded).ok());
    const auto& specs = std::get<EnqueueCommand>(decoded.command.body).jobs;
    for (uint64_t i = 0; i < count; ++i) {
      Job job;
      job.id = JobId((next_ + i) * kShards + kShard.value());
      job = AnyChange(job);
      job.payload_size_bytes = specs[i].payload_size_bytes;
      job.payload_digest = specs[i].payload_digest;
      model_.jobs[job.id] = {job, std::string(decoded.payloads[i])};
      Report(nullptr, &model_.jobs[job.id]);
    }
    for (uint64_t i = 0; i < count; ++i) {
      overlay_.AttachPayload(JobId((next_ + i) * kShards + kShard.value()), entry,
                             decoded.payloads[i]);
    }
    next_ += count;
  }

  void DrainDedups() {
    const QueueId queue(1 + prng_.Below(kQueues));
    const std::string key = "key" + std::to_string(prng_.Below(20));
    const auto slot = model_.dedups.find({queue, key});
    std::optional<DedupRecord> before;
    if (slot != model_.dedups.end()) before = slot->second;
    std::optional<DedupRecord> after;
    if (prng_.Chance(2, 3)) {
      after = {queue, key, JobId(1000 + next_dedup_++), LogTime::FromMicros(prng_.Below(50))};
      model_.dedups[{queue, key}] = *after;
    } else if (before.has_value()) {
      model_.dedups.erase(slot);
    }
    if (!before.has_value() && !after.has_value()) return;
    overlay_.DedupChanged(queue, key, before ? &*before : nullptr, after ? &*after : nullptr);
  }

  std::string AnyGroupName() { return "group" + std::to_string(prng_.Below(5)); }
  GroupId FindGroup(QueueId queue, const std::string& name) const {
    for (const auto& [id, group] : model_.groups) {
      if (group.queue == queue && group.name == name) return id;
    }
    return GroupId();
  }

  // There are few names and turns, so that they often pass from one group to another.
  void DrainGroup() {
    GroupRecord group = {.queue = QueueId(1 + prng_.Below(kQueues)), .name = AnyGroupName()};
    group.id = FindGroup(group.queue, group.name);
    std::optional<GroupPlaces> before;
    if (group.id == GroupId()) {
      group.id = GroupId(++last_group_);
    } else {
      before = model_.groups.at(group.id).places;
      model_.groups.erase(group.id);
      if (prng_.Chance(1, 3)) return overlay_.GroupChanged(group, &*before, false);
    }
    const SetKey turn = {0, prng_.Below(20)};
    const auto has_it = [&](const auto& other) { return other.second.places.turn == turn; };
    if (std::none_of(model_.groups.begin(), model_.groups.end(), has_it)) group.places.turn = turn;
    group.places.review = prng_.Below(30);
    if (prng_.Chance(1, 2)) group.places.wake = LogTime::FromMicros(prng_.Below(50));
    group.offered = prng_.Next();
    model_.groups[group.id] = group;
    overlay_.GroupChanged(group, before ? &*before : nullptr, true);
  }

  void DrainRecords() {
    const QueueId queue(1 + prng_.Below(kQueues));
    if (prng_.Chance(1, 4)) {
      if (model_.queues.erase(queue) > 0) overlay_.QueueChanged(queue, nullptr);
    } else {
      QueueRecord& record = model_.queues[queue];
      record.id = queue;
      record.name = std::string(prng_.Below(60), 'n');
      record.bytes = prng_.Next();
      if (queue == QueueId(1)) record.lane.Mutable().arrived = LogTime::FromMicros(prng_.Next());
      overlay_.QueueChanged(queue, &record);
    }
    const uint64_t n = prng_.Below(10);
    if (prng_.Chance(1, 3)) {
      if (model_.small_rows.erase(n) > 0) overlay_.RowChanged(KeyOf(n), nullptr);
    } else {
      const SmallRow row = AnyRowOf(KeyOf(n), &prng_);
      model_.small_rows[n] = row;
      overlay_.RowChanged(KeyOf(n), &row);
    }
  }

  void Freeze() {
    frozen_ = overlay_.Freeze();
    at_freeze_ = model_;
  }
  void Flush() {
    StateBatch batch;
    AddToBatch(*frozen_, at_freeze_->applied, &batch);
    ASSERT_TRUE(store_.Flush(batch).ok());
    frozen_ = nullptr;
    EXPECT_EQ(RowsOf(*store_.Snapshot()), RowsOf(*at_freeze_));
  }
  void Release() {
    const auto released = overlay_.Release();
    for (const JobId id : released.jobs) {
      EXPECT_FALSE(overlay_.IsDirty(id));
      EXPECT_TRUE(model_.jobs.contains(id));
    }
    for (const DedupRef& dedup : released.dedups) {
      EXPECT_FALSE(overlay_.IsDirty(dedup.queue, dedup.key));
    }
    for (const GroupId id : released.groups) {
      EXPECT_FALSE(overlay_.IsDirty(id));
      EXPECT_TRUE(model_.groups.contains(id));
    }
    at_freeze_.reset();
  }

  // What is not dirty is in the store as in the model; payloads, notes and steps are in one of the
  // two.
  void CheckReads() {
    const auto snapshot = store_.Snapshot();
    const Rows rows = RowsOf(*snapshot);
    std::vector<PayloadQuery> stored;
    for (const auto& [id, entry] : model_.jobs) {
      const std::string key = JobRowKey(kShard, id);
      if (!overlay_.IsDirty(id)) {
        EXPECT_EQ(rows.at({Table::kJob, key}), EncodeJobRow(entry.job));
      }
      EXPECT_FALSE(overlay_.IsGone(id));
      NoteReader notes(kShard);
      std::optional<JobNote> note;
      notes.Add(entry.job, overlay_, &note);
      EXPECT_EQ(notes.ReadStored(*snapshot), absl::OkStatus());
      EXPECT_TRUE(note == entry.note);
      StepReader steps(kShard, entry.job, 0, overlay_);
      EXPECT_TRUE(steps.complete() || steps.ReadStored(*snapshot).ok());
      EXPECT_EQ(steps.TakeRows(), entry.step_rows);
      if (const auto payload = overlay_.FindPayload(id); payload.has_value()) {
        EXPECT_EQ(payload->bytes, entry.payload);
      } else {
        stored.push_back({id, entry.job.payload_size_bytes, entry.job.payload_digest});
      }
    }
    const auto payloads = ReadPayloads(*snapshot, kShard, stored, Reach::kDevice);
    ASSERT_TRUE(payloads.ok()) << payloads.status();
    for (size_t i = 0; i < stored.size(); ++i) {
      EXPECT_EQ((*payloads)[i].bytes, model_.jobs.at(stored[i].job).payload);
    }
  }

  // Asks for rows on a snapshot of now; they arrive some entries later.
  void BeginFetch() {
    fetch_ = Needs();
    const auto kind = static_cast<SetKind>(prng_.Below(kSetKinds));
    const SetRef set = {kind,
                        QueueId(1 + prng_.Below(kQueues)),
                        static_cast<uint32_t>(prng_.Below(2)),
                        {NodeId(1), 1, prng_.Below(3)},
                        GroupId(1 + prng_.Below(2)),
                        BatchId(1 + prng_.Below(2))};
    fetch_->scans.push_back(
        {set, {kind == SetKind::kBatch ? 0 : prng_.Below(20), 0}, 1 + prng_.Below(10)});
    for (int i = 0; i < 5; ++i) {
      fetch_->jobs.push_back(JobId(prng_.Below(next_) * kShards + kShard.value()));
    }
    fetch_->dedups.push_back({QueueId(1), "key" + std::to_string(prng_.Below(20))});
    fetch_->groups.push_back({QueueId(1), AnyGroupName()});
    fetch_releases_ = overlay_.releases();
    auto fetched = FetchNeeds(*store_.Snapshot(), kShard, *fetch_);
    ASSERT_TRUE(fetched.ok()) << fetched.status();
    fetched_ = *std::move(fetched);
  }

  void EndFetch() {
    const auto loaded = FilterLoaded(*std::move(fetched_), fetch_releases_, overlay_);
    EXPECT_EQ(loaded.has_value(), fetch_releases_ == overlay_.releases());
    fetched_.reset();
    if (!loaded.has_value()) {
      ++stale_;
      return;
    }
    for (const Job& job : loaded->jobs) CheckJob(job);
    for (const JobId id : loaded->absent_jobs) EXPECT_FALSE(model_.jobs.contains(id));
    // Each job asked for is there, absent, or dirty and known to the machine.
    std::set<JobId> answered(loaded->absent_jobs.begin(), loaded->absent_jobs.end());
    for (const Job& job : loaded->jobs) answered.insert(job.id);
    for (const JobId id : fetch_->jobs) {
      EXPECT_TRUE(answered.contains(id) || (overlay_.IsDirty(id) && model_.jobs.contains(id)));
    }
    for (const Loaded::Dedup& dedup : loaded->dedups) {
      EXPECT_EQ(dedup.found, model_.dedups.contains({dedup.queue, dedup.key}));
    }
    CheckScan(loaded->scans.at(0));
    CheckGroups(*loaded);
  }

  // A fetch gives every clean group that was named, scanned, or has one of its jobs.
  void CheckGroups(const Loaded& loaded) {
    std::set<GroupId> got;
    for (const GroupRecord& group : loaded.groups) {
      EXPECT_FALSE(overlay_.IsDirty(group.id));
      EXPECT_TRUE(group == model_.groups.at(group.id));
      got.insert(group.id);
    }
    const Loaded::GroupName& named = loaded.group_names.at(0);
    EXPECT_EQ(named.group, FindGroup(named.queue, named.name));
    std::set<GroupId> wanted = {named.group};
    for (const Job& job : loaded.jobs) wanted.insert(job.group);
    const Loaded::Scan& scan = loaded.scans.at(0);
    for (const auto& [id, group] : model_.groups) {
      for (const IndexPlace& place : IndexPlacesOf(id, group.queue, group.places)) {
        if (IndexPrefix(kShard, place.set) == IndexPrefix(kShard, scan.set) &&
            place.key >= scan.from && (scan.exhausted || place.key <= scan.last)) {
          wanted.insert(id);
        }
      }
      if (wanted.contains(id) && !overlay_.IsDirty(id)) {
        EXPECT_TRUE(got.contains(id));
      }
    }
    loaded_groups_ += got.size();
  }

  void CheckJob(const Job& job) {
    EXPECT_FALSE(overlay_.IsDirty(job.id));
    ASSERT_TRUE(model_.jobs.contains(job.id));
    EXPECT_EQ(EncodeJobRow(job), EncodeJobRow(model_.jobs.at(job.id).job));
  }

  // A scan gives every clean member of its range, in order, and nothing else.
  void CheckScan(const Loaded::Scan& scan) {
    const SetKey last = scan.exhausted ? SetKey::Max() : scan.last;
    const std::string prefix = IndexPrefix(kShard, scan.set);
    std::map<SetKey, JobId> expected;
    for (const auto& [id, entry] : model_.jobs) {
      if (overlay_.IsDirty(id)) continue;
      for (const IndexPlace& place : IndexPlacesOf(id, PlacesOf(entry.job))) {
        if (IndexPrefix(kShard, place.set) == prefix && place.key >= scan.from &&
            place.key <= last) {
          expected[place.key] = id;
        }
      }
    }
    std::vector<JobId> ids;
    for (const auto& [place, id] : expected) ids.push_back(id);
    std::vector<JobId> got;
    for (const Job& job : scan.jobs) {
      CheckJob(job);
      got.push_back(job.id);
    }
    EXPECT_EQ(got, ids);
    scanned_ += got.size();
    size_t dedups = 0;
    for (const auto& [key, record] : model_.dedups) {
      const SetKey place = {record.expires.micros(), record.job.value()};
      dedups += scan.set.kind == SetKind::kDedup && key.first == scan.set.queue &&
                !overlay_.IsDirty(key.first, key.second) && place >= scan.from && place <= last;
    }
    EXPECT_EQ(scan.dedups.size(), dedups);
  }

  void Run(uint64_t seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    prng_ = Prng(seed);
    for (int i = 0; i < 800 && !HasFailure(); ++i) {
      Drain();
      if (fetched_.has_value() && prng_.Chance(1, 3)) EndFetch();
      if (!fetched_.has_value() && prng_.Chance(1, 2)) BeginFetch();
      if (!overlay_.has_frozen()) {
        if (prng_.Chance(1, 8)) Freeze();
      } else if (frozen_ != nullptr) {
        if (prng_.Chance(1, 4)) Flush();
      } else if (prng_.Chance(1, 4)) {
        Release();
      }
      if (prng_.Chance(1, 20)) CheckReads();
    }
    EXPECT_GT(stale_, 0u);
    EXPECT_GT(scanned_, 0u);
    EXPECT_GT(loaded_groups_, 0u);
  }

  Prng prng_{0};
  MemoryStateStore store_;
  DirtyOverlay overlay_;
  Model model_;
  uint64_t next_ = 1;
  uint64_t next_dedup_ = 0;
  uint64_t last_group_ = 0;
  uint64_t loaded_groups_ = 0;
  std::shared_ptr<const Generation> frozen_;  // until it is flushed
  std::optional<Model> at_freeze_;            // until it is released
  std::optional<Needs> fetch_;
  std::optional<Loaded> fetched_;
  uint64_t fetch_releases_ = 0;
  uint64_t stale_ = 0;
  uint64_t scanned_ = 0;
};

TEST_F(FlushModelTest, RowsAreThoseOfTheModelSeed1) { Run(1); }
TEST_F(FlushModelTest, RowsAreThoseOfTheModelSeed2) { Run(20260102); }
TEST_F(FlushModelTest, RowsAreThoseOfTheModelSeed3) { Run(77); }

TEST_F(FlushModelTest, RestoreReadsWhatWasFlushed) {
  EXPECT_EQ(*ReadApplied(*store_.Snapshot(), kShard), std::nullopt);
  for (int i = 0; i < 100; ++i) Drain();
  Freeze();
  Flush();
  EXPECT_EQ(*ReadApplied(*store_.Snapshot(), kShard), model_.applied);
  EXPECT_EQ(*ReadApplied(*store_.Snapshot(), ShardId(2)), std::nullopt);
  std::map<QueueId, std::string> queues;
  std::map<std::string, std::string> rows;
  ASSERT_TRUE(ReadRecords(
                  *store_.Snapshot(), kShard,
                  [&](const QueueRecord& record) { queues[record.id] = EncodeQueueRow(record); },
                  [&](const SmallRowKey& key, const SmallRow& row) {
                    rows[SmallRowKeyBytes(kShard, key)] = EncodeSmallRow(row);
                  })
                  .ok());
  ASSERT_EQ(queues.size(), model_.queues.size());
  for (const auto& [id, record] : model_.queues) EXPECT_EQ(queues[id], EncodeQueueRow(record));
  ASSERT_EQ(rows.size(), model_.small_rows.size());
  for (const auto& [n, row] : model_.small_rows) {
    EXPECT_EQ(rows[SmallRowKeyBytes(kShard, KeyOf(n))], EncodeSmallRow(row));
  }
}

// A store whose rows are changed behind the overlay's back.
class DamageTest : public FlushModelTest {
 protected:
  void SetUp() override {
    prng_ = Prng(5);
    while (model_.jobs.empty()) Drain();
    Freeze();
    Flush();
    const Model::JobAndPayload& first = model_.jobs.begin()->second;
    id_ = first.job.id;
    key_ = JobRowKey(kShard, id_);
    place_ = *IndexPlacesOf(id_, PlacesOf(first.job)).begin();
    query_ = {id_, first.job.payload_size_bytes, first.job.payload_digest};
  }
  void Put(Table table, std::string_view key, std::string_view value) {
    StateBatch batch;
    batch.Put(table, key, value);
    ASSERT_TRUE(store_.Flush(batch).ok());
  }
  absl::Status Scan() {
    Needs needs;
    needs.scans.push_back({place_.set, SetKey::Min(), 100});
    return FetchNeeds(*store_.Snapshot(), kShard, needs).status();
  }
  void ExpectDataLoss(const absl::Status& status, const std::string& part) {
    EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << status;
    EXPECT_NE(status.ToString().find(part), std::string::npos) << status;
  }

  JobId id_;
  std::string key_;
  IndexPlace place_;
  PayloadQuery query_;
};

TEST_F(DamageTest, ChangedPayloadIsRefusedNamingTheJob) {
  std::string payload = model_.jobs.at(id_).payload;
  payload.back() = static_cast<char>(payload.back() ^ 1);
  Put(Table::kPayload, key_, payload);
  const auto read = [&] {
    return ReadPayloads(*store_.Snapshot(), kShard, {query_}, Reach::kDevice).status();
  };
  const std::string job = "job " + std::to_string(id_.value());
  ExpectDataLoss(read(), job + ": does not have the digest");
  Put(Table::kPayload, key_, payload + "x");
  ExpectDataLoss(read(), job + ": has ");
  StateBatch batch;
  batch.Delete(Table::kPayload, key_);
  ASSERT_TRUE(store_.Flush(batch).ok());
  ExpectDataLoss(read(), job + ": there is none");
}

TEST_F(DamageTest, MissingOrChangedNoteIsRefused) {
  Job job;
  job.id = JobId(id_.value() + (uint64_t{kShards} * 1000));
  job.note_bytes = 100;
  NoteReader notes(kShard);
  std::optional<JobNote> note;
  notes.Add(job, overlay_, &note);
  ExpectDataLoss(notes.ReadStored(*store_.Snapshot()), "is missing");
  Put(Table::kPayload, NoteRowKey(kShard, job.id), EncodeNoteRow({}));
  ExpectDataLoss(notes.ReadStored(*store_.Snapshot()), "instead of 100");
}

TEST_F(DamageTest, BadJobRowIsRefusedNamingTableAndKey) {
  ASSERT_TRUE(Scan().ok());
  Put(Table::kJob, key_, "\x0a");
  ExpectDataLoss(Scan(), "table kJob, key 00000001");
  Needs needs;
  needs.jobs.push_back(id_);
  ExpectDataLoss(FetchNeeds(*store_.Snapshot(), kShard, needs).status(), "version 10");
}

TEST_F(DamageTest, IndexRowWithoutItsJobIsRefused) {
  Put(Table::kIndex, IndexKey(kShard, place_.set, {place_.key.key, id_.value() + kShards * 1000}),
      "");
  ExpectDataLoss(Scan(), "there is no row for this job");
}

TEST_F(DamageTest, IndexRowThatItsJobDoesNotHaveIsRefused) {
  Put(Table::kIndex, IndexKey(kShard, place_.set, {place_.key.key + 1, id_.value()}), "");
  ExpectDataLoss(Scan(), "this job's row puts it elsewhere");
}

TEST_F(DamageTest, IndexRowThatNamesAJobWronglyIsRefused) {
  const SetKey back = {place_.key.key, id_.value() + kShards * 1000};
  Put(Table::kIndex, IndexKey(kShard, place_.set, back), EncodeJobIndexRow(back, id_));
  ExpectDataLoss(Scan(), "this job's row puts it elsewhere");
  Put(Table::kIndex, IndexKey(kShard, place_.set, back), "x");
  ExpectDataLoss(Scan(), "names no earlier job");
}

TEST_F(DamageTest, GroupNameWithoutAValidGroupIsRefused) {
  Needs needs;
  needs.groups.push_back({QueueId(1), "lost"});
  const auto fetch = [&] { return FetchNeeds(*store_.Snapshot(), kShard, needs).status(); };
  Put(Table::kMeta, GroupNameKey(kShard, QueueId(1), "lost"), EncodeGroupIdRow(GroupId(999)));
  ExpectDataLoss(fetch(), "there is no row for this group");
  Put(Table::kMeta, GroupRowKey(kShard, GroupId(999)), "\x09");
  ExpectDataLoss(fetch(), "table kMeta, key 0000000142");
}

TEST_F(DamageTest, OtherLayoutIsRefused) {
  Put(Table::kMeta, LayoutKey(kShard), EncodeLayoutRow(kLayoutVersion + 1));
  EXPECT_EQ(ReadApplied(*store_.Snapshot(), kShard).status().code(),
            absl::StatusCode::kFailedPrecondition);
  StateBatch batch;
  batch.Delete(Table::kMeta, LayoutKey(kShard));
  ASSERT_TRUE(store_.Flush(batch).ok());
  ExpectDataLoss(ReadApplied(*store_.Snapshot(), kShard).status(), "missing");
}

}  // namespace
}  // namespace holdfast
