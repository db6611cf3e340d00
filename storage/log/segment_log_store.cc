#include "storage/log/segment_log_store.h"

#include <algorithm>
#include <random>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "storage/batch_check.h"
#include "storage/log/entry_reader.h"
#include "storage/log/record_format.h"
#include "storage/log/segment_reader.h"

namespace holdfast {
namespace {

constexpr uint64_t kSegmentBytesMin = 4 << 10;
constexpr uint64_t kSegmentBytesMax = 1 << 30;
constexpr uint64_t kBlockBytes = 4 << 10;

uint64_t WholeBlocks(uint64_t bytes) {
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

uint64_t NewSalt() {
  std::random_device device;
  return static_cast<uint64_t>(device()) << 32 | device();
}

StoredKind KindOf(const LogRecord& record) {
  switch (record.kind) {
    case LogRecord::Kind::kEntry:
      return StoredKind::kEntry;
    case LogRecord::Kind::kHardState:
      return StoredKind::kHardState;
    case LogRecord::Kind::kCompact:
      return StoredKind::kCompact;
    case LogRecord::Kind::kReset:
      return StoredKind::kReset;
  }
  CHECK(false);
  return StoredKind::kSeal;
}

uint64_t StoredBytes(const LogRecord& record) {
  return RecordBytes(record.kind == LogRecord::Kind::kHardState ? kHardStatePayloadBytes
                                                                : record.payload_bytes);
}

RecordHeader HeaderOf(const LogRecord& record) {
  RecordHeader header;
  header.shard = record.shard;
  header.kind = KindOf(record);
  header.entry_type = record.entry_type;
  header.term = record.term;
  header.index = record.index;
  return header;
}

// Writes [begin, end) of the file again with what is read from it, and syncs. The process before
// may have had a failed sync, after which the kernel holds pages that it believes are on disk and
// are not; and what it never synced must be durable before it is built upon.
absl::Status MakeDurableAgain(File* file, uint64_t begin, uint64_t end) {
  std::string buffer(1 << 20, '\0');
  for (uint64_t offset = begin; offset < end;) {
    const size_t size = std::min<uint64_t>(buffer.size(), end - offset);
    ASSIGN_OR_RETURN(const size_t got, file->Read(offset, std::span(buffer.data(), size)));
    if (got != size) return absl::DataLossError("the file became shorter while it was read");
    const std::string_view bytes(buffer.data(), size);
    RETURN_IF_ERROR(file->Write(offset, {&bytes, 1}));
    offset += size;
  }
  return file->Sync();
}

}  // namespace

SegmentLogStore::SegmentLogStore(FileSystem* files, std::string directory,
                                 const SegmentLogOptions& options, std::unique_ptr<FileLock> lock)
    : files_(files),
      directory_(std::move(directory)),
      options_(options),
      lock_(std::move(lock)),
      pool_(files, directory_, options.segment_bytes, options.spare_segments_max) {}

absl::StatusOr<std::unique_ptr<SegmentLogStore>> SegmentLogStore::Open(
    FileSystem* files, const std::string& directory, const SegmentLogOptions& options) {
  CHECK_GE(options.segment_bytes, kSegmentBytesMin);
  CHECK_LE(options.segment_bytes, kSegmentBytesMax);
  CHECK_GE(options.small_segment_bytes, kSegmentBytesMin);
  CHECK_GE(options.spare_segments_max, 1u);
  RETURN_IF_ERROR(files->CreateDirectory(directory));
  ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, files->Lock(absl::StrCat(directory, "/LOCK")));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(directory));
  std::vector<uint64_t> sequences;
  uint64_t number = 0;
  for (const std::string& name : names) {
    if (ParseSegmentFileName(name, &number)) sequences.push_back(number);
  }
  ASSIGN_OR_RETURN(RecoveredLog log, RecoverLog(files, directory, std::move(sequences)));
  // Nothing was changed until here.
  std::unique_ptr<SegmentLogStore> store(
      new SegmentLogStore(files, directory, options, std::move(lock)));
  // A name that is gone now may come back if its directory was not synced.
  RETURN_IF_ERROR(files->SyncDirectory(directory));
  SegmentLogStore& opened = *store;
  absl::MutexLock writing(&opened.writing_);
  for (const std::string& name : names) {
    if (options.read_only || !ParseSpareFileName(name, &number)) continue;
    RETURN_IF_ERROR(opened.pool_.Adopt(name, number));
  }
  RETURN_IF_ERROR(opened.TakeOver(std::move(log)));
  return store;
}

absl::Status SegmentLogStore::TakeOver(RecoveredLog log) {
  recovery_ = std::move(log.summary);
  salt_ = log.salt.has_value() ? *log.salt : options_.salt != 0 ? options_.salt : NewSalt();
  uint64_t previous_end = 0;
  {
    absl::MutexLock lock(&mutex_);
    index_ = std::move(log.index);
    for (const RecoveredSegment& segment : log.segments) {
      segments_.push_back(
          {segment.sequence, segment.path, segment.file, segment.file_bytes, segment.end});
    }
  }
  if (options_.read_only) {
    stopped_ = absl::FailedPreconditionError("the log is open only for reading");
    return absl::OkStatus();
  }
  if (!log.segments.empty()) {
    const RecoveredSegment& last = log.segments.back();
    RETURN_IF_ERROR(MakeDurableAgain(last.file.get(), last.known_synced, last.end));
    previous_end = last.end;
  }
  for (RecoveredSegment& leftover : log.leftovers) {
    RETURN_IF_ERROR(pool_.Retire(leftover.path, std::move(leftover.file)));
  }
  // What follows goes into a new segment, which says where this one ends. So nothing that lies
  // behind the end can come back, and the file does not need to be cleaned.
  const RecoveredSegment* const last = log.segments.empty() ? nullptr : &log.segments.back();
  if (last != nullptr && last->file_bytes > WholeBlocks(last->end) + (last->file_bytes / 8)) {
    RETURN_IF_ERROR(CutUnusedEnd(*last));  // first, so that the next segment can have its room
  }
  ASSIGN_OR_RETURN(const uint64_t capacity, ReserveFirst(last));
  RETURN_IF_ERROR(BeginSegment(capacity, previous_end));
  log.segments.clear();  // its references to files would keep them from being reused
  RETURN_IF_ERROR(Reclaim());
  RETURN_IF_ERROR(FreeSurplus(UINT64_MAX));
  // The reserve. Without space for it the log can be opened, so that it can be compacted. A log
  // that lends must not take the last free bytes, which the rest of the node's start needs.
  const bool lends = LentBytes().has_value();
  const absl::Status reserved = pool_.Reserve({}, lends ? 2 : 1);
  if (!reserved.ok() && !absl::IsResourceExhausted(reserved)) return reserved;
  if (lends) RETURN_IF_ERROR(pool_.RemoveOne());
  absl::MutexLock lock(&mutex_);
  spare_bytes_ = pool_.file_bytes();
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> SegmentLogStore::ReserveFirst(const RecoveredSegment* last) {
  uint64_t least = 0;
  {
    absl::MutexLock lock(&mutex_);
    least = PaddedBytes(SegmentWriter::OverheadBytes(index_.shard_count() * kCheckpointShardBytes));
  }
  uint64_t capacity = std::max(options_.segment_bytes, least);
  absl::Status status = pool_.Reserve({&capacity, 1}, CanLend() ? 1 : 0);
  if (absl::IsResourceExhausted(status) && CanLend()) {
    RETURN_IF_ERROR(ResizeSegments(options_.small_segment_bytes));
    if (last != nullptr) RETURN_IF_ERROR(CutUnusedEnd(*last));
    // A fraction of a spare, so that one small spare pays for a whole start.
    capacity = std::max(options_.small_segment_bytes / 4, least);
    status = pool_.Reserve({&capacity, 1}, 0);
  }
  RETURN_IF_ERROR(status);
  return capacity;
}

// Safe before a successor names the end: nothing behind it was ever known to be synced.
absl::Status SegmentLogStore::CutUnusedEnd(const RecoveredSegment& last) {
  const uint64_t used = WholeBlocks(last.end);
  if (used >= last.file_bytes) return absl::OkStatus();
  RETURN_IF_ERROR(last.file->Truncate(used));
  absl::MutexLock lock(&mutex_);
  segments_[last.sequence - segments_.front().sequence].file_bytes = used;
  return absl::OkStatus();
}

absl::Status SegmentLogStore::ResizeSegments(uint64_t segment_bytes) {
  absl::Status status = pool_.Resize(segment_bytes);
  absl::MutexLock lock(&mutex_);
  lends_ = lends_ || segment_bytes < options_.segment_bytes;
  spare_bytes_ = pool_.file_bytes();
  return status;
}

absl::Status SegmentLogStore::LendRoom() {
  absl::MutexLock writing(&writing_);
  RETURN_IF_ERROR(stopped_);
  if (!CanLend()) return absl::OkStatus();
  const absl::Status status = ResizeSegments(options_.small_segment_bytes);
  return status.ok() ? status : Stop(status);
}

absl::Status SegmentLogStore::TakeRoomBack() {
  absl::MutexLock writing(&writing_);
  RETURN_IF_ERROR(stopped_);
  if (!LentBytes().has_value()) return absl::OkStatus();
  absl::Status status = ResizeSegments(options_.segment_bytes);
  if (status.ok()) status = pool_.Reserve({}, 2);
  if (absl::IsResourceExhausted(status)) {
    absl::Status lent = ResizeSegments(options_.small_segment_bytes);
    if (lent.ok()) lent = pool_.Reserve({}, 1);
    if (!lent.ok() && !absl::IsResourceExhausted(lent)) return Stop(lent);
  } else if (!status.ok()) {
    return Stop(status);
  }
  absl::MutexLock lock(&mutex_);
  lends_ = !status.ok();
  spare_bytes_ = pool_.file_bytes();
  return status;
}

std::optional<uint64_t> SegmentLogStore::LentBytes() const {
  absl::MutexLock lock(&mutex_);
  if (!lends_) return std::nullopt;
  const uint64_t usual = 2 * options_.segment_bytes;
  return usual - std::min(usual, segments_.back().file_bytes + spare_bytes_);
}

absl::Status SegmentLogStore::Stop(const absl::Status& why) {
  if (stopped_.ok()) {
    stopped_ = absl::Status(
        why.code() == absl::StatusCode::kResourceExhausted ? absl::StatusCode::kUnknown
                                                           : why.code(),
        absl::StrCat("the log in ", directory_, " is stopped: ", std::string(why.message())));
  }
  return stopped_;
}

absl::StatusOr<std::vector<SegmentLogStore::PlannedSwitch>> SegmentLogStore::PlanAndReserve(
    const LogBatch& batch) {
  std::vector<PlannedSwitch> switches;
  uint64_t needed = 0;
  for (const LogRecord& record : batch.records()) needed += StoredBytes(record);
  if (needed <= writer_->RemainingBytes()) return switches;

  // A checkpoint in the middle of the batch has at most all shards that are known then.
  uint64_t shards = 0;
  bool entries = false;
  {
    std::set<ShardId> new_shards;
    absl::MutexLock lock(&mutex_);
    for (const LogRecord& record : batch.records()) {
      if (!index_.Knows(record.shard)) new_shards.insert(record.shard);
      entries = entries || record.kind == LogRecord::Kind::kEntry;
    }
    shards = index_.shard_count() + new_shards.size();
  }
  const uint64_t overhead = SegmentWriter::OverheadBytes(shards * kCheckpointShardBytes);
  uint64_t remaining = writer_->RemainingBytes();
  std::vector<uint64_t> capacities;
  for (size_t i = 0; i < batch.records().size(); ++i) {
    const uint64_t size = StoredBytes(batch.records()[i]);
    if (size > remaining) {
      capacities.push_back(std::max(pool_.segment_bytes(), WholeBlocks(overhead + size)));
      switches.push_back({i, capacities.back()});
      remaining = capacities.back() - overhead;
    }
    remaining -= size;
  }
  RETURN_IF_ERROR(pool_.Reserve(capacities, entries ? 1 : 0));
  return switches;
}

absl::Status SegmentLogStore::Write(const LogBatch& batch, SyncMode sync) {
  absl::MutexLock writing(&writing_);
  RETURN_IF_ERROR(stopped_);
  RETURN_IF_ERROR(CheckBatch(batch, *this));
  sealed_ = false;
  absl::StatusOr<std::vector<PlannedSwitch>> switches = PlanAndReserve(batch);
  if (absl::IsResourceExhausted(switches.status()) &&
      pool_.segment_bytes() > options_.small_segment_bytes) {
    const absl::Status lent = ResizeSegments(options_.small_segment_bytes);
    if (!lent.ok()) return Stop(lent);
    switches = PlanAndReserve(batch);
  }
  if (!switches.ok()) {
    if (absl::IsResourceExhausted(switches.status())) return switches.status();
    return Stop(switches.status());
  }
  absl::Status status = WriteRecords(batch, *switches, sync);
  if (absl::IsResourceExhausted(status)) {
    const absl::Status undone = writer_->Undo();
    return undone.ok() ? status : Stop(undone);
  }
  if (status.ok() && sync == SyncMode::kNow) status = Reclaim();
  if (status.ok() && pool_.has_surplus()) {
    uint64_t bytes = SegmentPool::kFreedStepBytes;
    for (const LogRecord& record : batch.records()) bytes += StoredBytes(record);
    status = FreeSurplus(bytes);
  }
  return status.ok() ? status : Stop(status);
}

absl::Status SegmentLogStore::WriteRecords(const LogBatch& batch,
                                           const std::vector<PlannedSwitch>& switches,
                                           SyncMode sync) {
  const std::vector<LogRecord>& records = batch.records();
  positions_.clear();
  size_t published = 0;
  size_t next_switch = 0;
  for (size_t i = 0; i < records.size(); ++i) {
    if (next_switch < switches.size() && switches[next_switch].record == i) {
      // A segment is whole and durable before its successor begins.
      RETURN_IF_ERROR(writer_->Sync());
      Publish(batch, published);
      published = i;
      const absl::Status begun = BeginSegment(switches[next_switch].capacity_bytes, writer_->end());
      // What was published before cannot be undone.
      if (!begun.ok()) return i == 0 ? begun : Stop(begun);
      ++next_switch;
    }
    ASSIGN_OR_RETURN(const EntryPosition position, AddRecord(batch, records[i]));
    positions_.push_back(position);
  }
  RETURN_IF_ERROR(sync == SyncMode::kNow ? writer_->Sync() : writer_->Flush());
  Publish(batch, published);
  return absl::OkStatus();
}

absl::StatusOr<EntryPosition> SegmentLogStore::AddRecord(const LogBatch& batch,
                                                         const LogRecord& record) {
  EntryPosition position;
  position.segment = static_cast<uint32_t>(writer_->sequence());
  position.payload_bytes = static_cast<uint32_t>(record.payload_bytes);
  if (record.kind != LogRecord::Kind::kHardState) {
    ASSIGN_OR_RETURN(position.offset, writer_->Add(HeaderOf(record), batch.PayloadOf(record)));
    return position;
  }
  // Small enough to be copied by the writer.
  const uint64_t vote = record.vote.value();
  const std::string_view payload(reinterpret_cast<const char*>(&vote), kHardStatePayloadBytes);
  ASSIGN_OR_RETURN(position.offset, writer_->Add(HeaderOf(record), {&payload, 1}));
  return position;
}

void SegmentLogStore::Publish(const LogBatch& batch, size_t begin) {
  absl::MutexLock lock(&mutex_);
  for (size_t i = 0; i < positions_.size(); ++i) {
    const LogRecord& record = batch.records()[begin + i];
    const absl::Status status = index_.Apply(HeaderOf(record), positions_[i], record.vote);
    CHECK(status.ok());  // CheckBatch saw to it
  }
  positions_.clear();
  writer_->Keep();
  segments_.back().end = writer_->end();
}

absl::Status SegmentLogStore::BeginSegment(uint64_t capacity_bytes, uint64_t previous_end) {
  const absl::Status status = TryBeginSegment(capacity_bytes, previous_end);
  if (!absl::IsResourceExhausted(status)) return status;
  // Where writes are copies, overwriting a reused file takes more room. The file is gone now, and a
  // new one may have its room.
  RETURN_IF_ERROR(pool_.Reserve({&capacity_bytes, 1}, 0));
  return TryBeginSegment(capacity_bytes, previous_end);
}

absl::Status SegmentLogStore::TryBeginSegment(uint64_t capacity_bytes, uint64_t previous_end) {
  SpareSegment spare = pool_.Take(capacity_bytes);
  std::string checkpoint;
  SegmentHeader header;
  header.salt = salt_;
  header.previous_end = previous_end;
  {
    absl::MutexLock lock(&mutex_);
    header.sequence = segments_.empty() ? 1 : segments_.back().sequence + 1;
    checkpoint = EncodeCheckpoint(index_.Marks());
  }
  // The content is durable before the name says that it is a segment, so the start of a segment
  // can never be torn.
  absl::StatusOr<std::unique_ptr<SegmentWriter>> writer = SegmentWriter::Start(
      spare.file, header, checkpoint, spare.capacity_bytes, spare.overwritten_bytes);
  const std::string path = absl::StrCat(directory_, "/", SegmentFileName(header.sequence));
  const absl::Status named =
      writer.ok() ? files_->Rename(spare.path, path) : absl::Status(writer.status());
  if (!named.ok()) {
    files_->Remove(spare.path).IgnoreError();
    return named;
  }
  // The name may be durable after an error, and would end the segment before it.
  if (const absl::Status synced = files_->SyncDirectory(directory_); !synced.ok()) {
    return Stop(synced);
  }
  writer_ = *std::move(writer);
  absl::MutexLock lock(&mutex_);
  index_.AddSegment(header.sequence);
  segments_.push_back(
      {header.sequence, path, std::move(spare.file), spare.capacity_bytes, writer_->end()});
  spare_bytes_ = pool_.file_bytes();
  return absl::OkStatus();
}

absl::Status SegmentLogStore::Reclaim() {
  CHECK(!writer_->HasUnsynced());
  while (true) {
    Segment freed;
    {
      absl::MutexLock lock(&mutex_);
      if (segments_.size() <= 1 || index_.LiveInOldest() != 0) return absl::OkStatus();
      index_.RemoveOldest();
      freed = std::move(segments_.front());
      segments_.pop_front();
    }
    RETURN_IF_ERROR(pool_.Retire(freed.path, std::move(freed.file)));
    absl::MutexLock lock(&mutex_);
    spare_bytes_ = pool_.file_bytes();
  }
}

absl::Status SegmentLogStore::FreeSurplus(uint64_t bytes) {
  absl::Status status = pool_.FreeSurplus(bytes);
  absl::MutexLock lock(&mutex_);
  spare_bytes_ = pool_.file_bytes();
  return status;
}

absl::Status SegmentLogStore::Sync() {
  absl::MutexLock writing(&writing_);
  return SyncAndReclaim();
}

absl::Status SegmentLogStore::SyncAndReclaim() {
  RETURN_IF_ERROR(stopped_);
  absl::Status status = writer_->Sync();
  // Everything counts, so this writes and syncs all of it once more.
  if (absl::IsResourceExhausted(status)) status = writer_->Undo();
  if (status.ok()) status = Reclaim();
  return status.ok() ? status : Stop(status);
}

absl::Status SegmentLogStore::Seal() {
  absl::MutexLock writing(&writing_);
  RETURN_IF_ERROR(SyncAndReclaim());
  absl::Status status = writer_->Seal();
  // The seal protects from damage only, so a full disk may do without.
  if (absl::IsResourceExhausted(status)) status = writer_->Undo();
  if (status.ok()) status = FreeSurplus(UINT64_MAX);
  if (status.ok() && std::exchange(sealed_, true)) {
    status = pool_.Shrink();
    absl::MutexLock lock(&mutex_);
    spare_bytes_ = pool_.file_bytes();
  }
  return status.ok() ? status : Stop(status);
}

absl::Status SegmentLogStore::ReadEntries(ShardId shard, LogIndex begin, LogIndex end,
                                          uint64_t bytes_max,
                                          std::vector<StoredEntry>* entries) const {
  std::vector<LocatedEntry> located;
  std::vector<EntryToRead> wanted;
  {
    absl::MutexLock lock(&mutex_);
    RETURN_IF_ERROR(index_.Locate(shard, begin, end, bytes_max, &located));
    wanted.reserve(located.size());
    for (const LocatedEntry& entry : located) {
      const size_t i = entry.position.segment - segments_.front().sequence;
      wanted.push_back({entry, segments_[i].file});
    }
  }
  return ReadLocatedEntries(directory_, salt_, shard, wanted, entries);
}

absl::StatusOr<Term> SegmentLogStore::TermAt(ShardId shard, LogIndex index) const {
  absl::MutexLock lock(&mutex_);
  return index_.TermAt(shard, index);
}

ShardLog SegmentLogStore::Describe(ShardId shard) const {
  absl::MutexLock lock(&mutex_);
  return index_.Describe(shard);
}

LogUsage SegmentLogStore::Usage() const {
  absl::MutexLock lock(&mutex_);
  LogUsage usage = index_.Usage();
  usage.file_bytes = spare_bytes_;
  for (const Segment& segment : segments_) usage.file_bytes += segment.file_bytes;
  return usage;
}

LogIndex SegmentLogStore::LastBehind(ShardId shard, uint64_t bytes) const {
  absl::MutexLock lock(&mutex_);
  if (lends_) bytes /= options_.segment_bytes / options_.small_segment_bytes;
  const size_t written = segments_.size() - 1;
  size_t i = written;
  for (uint64_t behind = 0; behind < bytes; --i) {
    if (i == 0) return LogIndex();
    if (i != written) behind += segments_[i].file_bytes;
  }
  return index_.LastThrough(shard, segments_[i].sequence);
}

std::vector<std::string> SegmentLogStore::ListFiles() const {
  absl::MutexLock lock(&mutex_);
  std::vector<std::string> paths;
  for (const Segment& segment : segments_) paths.push_back(segment.path);
  return paths;
}

absl::Status SegmentLogStore::VerifyFile(const std::string& path, ReadPace pace) const {
  const auto end = [&]() -> uint64_t {
    absl::MutexLock lock(&mutex_);
    const auto segment = std::ranges::find(segments_, path, &Segment::path);
    return segment == segments_.end() ? 0 : segment->end;
  };
  // By name, because a file that was deleted from outside stays readable while it is open.
  const auto file = files_->Open(path, OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return absl::DataLossError(file.status().message());
  RETURN_IF_ERROR(file.status());
  // An open file would keep the space of a freed segment, so look once in each megabyte.
  uint64_t unchecked = 0;
  return VerifySegment(**file, path, end(), [&](uint64_t bytes) {
    unchecked += bytes;
    return unchecked < BufferedReader::kBytesMax ||
           (pace(std::exchange(unchecked, 0)) && end() > 0);
  });
}

}  // namespace holdfast
