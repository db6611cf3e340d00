#include "server/cluster/recovery/prepared_recovery.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/errno_status.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"

namespace holdfast {
namespace {

constexpr char kPreparedNote[] = "note.json";
constexpr char kRefusalFile[] = "recovery-refused";
constexpr size_t kRefusalBytesMax = 2000;

std::string AllPreparedOf(const DataDir& data) { return data.path() + "/prepared"; }
std::string RefusalFileOf(const DataDir& data) { return data.path() + "/" + kRefusalFile; }

PreparedRecovery DecodePreparedNote(const std::string& text) {
  const nlohmann::json note = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  for (const char* const key : {"generation", "grace_ms", "disk_id", "incarnation"}) {
    if (!note.contains(key) || !note[key].is_number_unsigned()) return {};
  }
  using YieldsTo = PreparedRecovery::YieldsTo;
  YieldsTo yields_to = YieldsTo::kNone;
  for (const YieldsTo known : {YieldsTo::kNewerCopy, YieldsTo::kAnyCopy}) {
    if (note.contains("yields_to") && note["yields_to"] == static_cast<int>(known))
      yields_to = known;
  }
  return {.generation = note["generation"].get<uint32_t>(),
          .grace = absl::Milliseconds(note["grace_ms"].get<int64_t>()),
          .disk = DiskId(note["disk_id"].get<uint64_t>()),
          .incarnation = note["incarnation"].get<uint64_t>(),
          .yields_to = yields_to};
}

}  // namespace

std::string PreparedFolderOf(const DataDir& data, ShardId shard) {
  return absl::StrCat(AllPreparedOf(data), "/", shard.value());
}

std::string PreparedStateOf(const DataDir& data, ShardId shard) {
  return PreparedFolderOf(data, shard) + "/state";
}

absl::StatusOr<PreparedRecoveries> ReadPrepared(const DataDir& data) {
  PreparedRecoveries all;
  std::error_code error;
  for (std::filesystem::directory_iterator folder(AllPreparedOf(data), error), end;
       !error && folder != end; folder.increment(error)) {
    uint32_t number = 0;
    if (!absl::SimpleAtoi(folder->path().filename().string(), &number) ||
        number >= data.identity().cluster.shards) {
      continue;
    }
    const ShardId shard(number);
    ASSIGN_OR_RETURN(const std::string note,
                     ReadIfThere(PreparedFolderOf(data, shard) + "/" + kPreparedNote));
    PreparedRecovery& recovery = all[shard] = DecodePreparedNote(note);
    recovery.has_state = !note.empty() && access(PreparedStateOf(data, shard).c_str(), F_OK) == 0;
  }
  if (!error || error == std::errc::no_such_file_or_directory) return all;
  return ErrnoStatus(error.value(), "list " + AllPreparedOf(data));
}

absl::Status AddPrepared(const DataDir& data, ShardId shard, const PreparedRecovery& recovery,
                         const std::string& state) {
  RETURN_IF_ERROR(RemovePrepared(data, shard));
  RETURN_IF_ERROR(RemoveRecoveryFiles(RefusalFileOf(data)));
  const std::string folder = PreparedFolderOf(data, shard);
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (!error) std::filesystem::rename(state, PreparedStateOf(data, shard), error);
  if (error) return ErrnoStatus(error.value(), absl::StrCat("move ", state, " to ", folder));
  for (const std::string& path : {folder, AllPreparedOf(data), data.path()}) {
    RETURN_IF_ERROR(SyncDirectory(path));
  }
  return RewritePrepared(data, shard, recovery);
}

absl::Status RewritePrepared(const DataDir& data, ShardId shard, const PreparedRecovery& recovery) {
  nlohmann::json note = {{"generation", recovery.generation},
                         {"grace_ms", absl::ToInt64Milliseconds(recovery.grace)},
                         {"disk_id", recovery.disk.value()},
                         {"incarnation", recovery.incarnation}};
  if (recovery.yields_to != PreparedRecovery::YieldsTo::kNone) {
    note["yields_to"] = static_cast<int>(recovery.yields_to);
  }
  return ReplaceFile(PreparedFolderOf(data, shard), kPreparedNote, note.dump() + "\n",
                     Durability::kSynced);
}

absl::Status RemovePreparedState(const DataDir& data, ShardId shard) {
  return RemoveRecoveryFiles(PreparedStateOf(data, shard));
}

absl::Status RemovePrepared(const DataDir& data, ShardId shard) {
  const std::string folder = PreparedFolderOf(data, shard);
  if (access(folder.c_str(), F_OK) != 0) return absl::OkStatus();
  RETURN_IF_ERROR(RemoveRecoveryFiles(folder + "/" + kPreparedNote));
  RETURN_IF_ERROR(SyncDirectory(folder));
  RETURN_IF_ERROR(RemoveRecoveryFiles(folder));
  rmdir(AllPreparedOf(data).c_str());  // fails while other shards are there
  return absl::OkStatus();
}

absl::Status RememberRefusal(const DataDir& data, const std::string& why) {
  ASSIGN_OR_RETURN(const std::string earlier, ReadIfThere(RefusalFileOf(data)));
  return ReplaceFile(data.path(), kRefusalFile,
                     absl::StrCat(why, ". ", earlier).substr(0, kRefusalBytesMax),
                     Durability::kSynced);
}

std::string RefusalWarning(const DataDir& data) {
  const std::string why = ReadIfThere(RefusalFileOf(data)).value_or("");
  if (why.empty()) return "";
  return absl::StrCat(absl::StripAsciiWhitespace(why.substr(0, kRefusalBytesMax)),
                      " To end this warning, delete ", RefusalFileOf(data));
}

absl::Status RemoveRecoveryFiles(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? ErrnoStatus(error.value(), "remove " + path) : absl::OkStatus();
}

}  // namespace holdfast
