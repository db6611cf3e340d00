#include "server/cluster/data_dir/damage_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/errno_status.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"

namespace holdfast {
namespace {

constexpr char kDamageMark[] = "damaged";
constexpr char kRebuildFile[] = "rebuild";
constexpr size_t kDamageTextBytesMax = 2000;

bool PathExists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

absl::Status DeleteDurably(const std::string& data_dir, const std::string& name) {
  const std::string path = absl::StrCat(data_dir, "/", name);
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, "delete " + path);
  return SyncDirectory(data_dir);
}

bool CanReadWhole(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  std::string buffer(1 << 20, '\0');
  ssize_t got = 0;
  for (off_t at = 0; (got = pread(fd, buffer.data(), buffer.size(), at)) > 0;) at += got;
  close(fd);
  return got == 0;
}

bool WasPassingReadError(const std::string& data_dir, const std::string& what) {
  if (!absl::StrContains(what, std::generic_category().message(EIO))) return false;
  bool names_file = false;
  for (const std::string folder : {"/log/", "/state/"}) {
    std::error_code error;
    for (std::filesystem::directory_iterator file(data_dir + folder, error), end;
         !error && file != end; file.increment(error)) {
      if (!absl::StrContains(what, folder + file->path().filename().string())) continue;
      if (!CanReadWhole(file->path().string())) return false;
      names_file = true;
    }
  }
  return names_file;
}

// The mark goes last, so it shows whether the move has ended.
absl::Status MoveDamagedData(const std::string& data_dir) {
  const std::string aside = DamagedDataOf(data_dir);
  if (mkdir(aside.c_str(), 0700) != 0 && errno != EEXIST)
    return ErrnoStatus(errno, "create " + aside);
  for (const char* const name :
       {"identity.json", "log", "state", "members.json", "placement", "clock.json", kDamageMark}) {
    const std::string from = absl::StrCat(data_dir, "/", name);
    if (rename(from.c_str(), absl::StrCat(aside, "/", name).c_str()) != 0 && errno != ENOENT)
      return ErrnoStatus(errno, absl::StrCat("move ", from, " to ", aside));
    RETURN_IF_ERROR(SyncDirectory(aside));
    RETURN_IF_ERROR(SyncDirectory(data_dir));
  }
  return absl::OkStatus();
}

}  // namespace

std::string DamageMarkOf(const std::string& data_dir) {
  return absl::StrCat(data_dir, "/", kDamageMark);
}

std::string DamagedDataOf(const std::string& data_dir) { return data_dir + "/damaged-data"; }

absl::Status MarkDamaged(const std::string& data_dir, const std::string& what) {
  // Beside that file, a mark would mean that the cluster has already replaced this data.
  RETURN_IF_ERROR(EndRebuild(data_dir));
  return ReplaceFile(data_dir, kDamageMark, what + "\n", Durability::kSynced);
}

absl::StatusOr<std::string> ReadDamage(const std::string& data_dir) {
  if (!PathExists(DamageMarkOf(data_dir))) return std::string();
  ASSIGN_OR_RETURN(std::string what, ReadIfThere(DamageMarkOf(data_dir)));
  if (WasPassingReadError(data_dir, what)) {
    RETURN_IF_ERROR(ForgetDamage(data_dir));
    return std::string();
  }
  absl::StripAsciiWhitespace(&what);
  return what.empty() ? "no reason was recorded" : what.substr(0, kDamageTextBytesMax);
}

absl::Status ForgetDamage(const std::string& data_dir) {
  return DeleteDurably(data_dir, kDamageMark);
}

absl::Status SetDamageAside(const std::string& data_dir, const RebuildAddresses& addresses) {
  const std::string lines =
      absl::StrCat(addresses.own, "\n", absl::StrJoin(addresses.others, "\n"), "\n");
  RETURN_IF_ERROR(ReplaceFile(data_dir, kRebuildFile, lines, Durability::kSynced));
  return MoveDamagedData(data_dir);
}

bool IsBeingRebuilt(const std::string& data_dir) {
  return PathExists(absl::StrCat(data_dir, "/", kRebuildFile));
}

absl::StatusOr<std::optional<RebuildAddresses>> ResumeRebuild(const std::string& data_dir) {
  if (!IsBeingRebuilt(data_dir)) return std::nullopt;
  const std::string path = absl::StrCat(data_dir, "/", kRebuildFile);
  ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
  const std::vector<std::string> lines =
      absl::StrSplit(text, absl::ByAnyChar(" \t\r\n"), absl::SkipEmpty());
  if (lines.size() < 2) {
    return absl::DataLossError(
        absl::StrCat(path, " must list this node's address and then those of other members"));
  }
  if (PathExists(DamageMarkOf(data_dir))) RETURN_IF_ERROR(MoveDamagedData(data_dir));
  return RebuildAddresses{.own = lines.front(), .others = {lines.begin() + 1, lines.end()}};
}

absl::Status EndRebuild(const std::string& data_dir) {
  return DeleteDurably(data_dir, kRebuildFile);
}

}  // namespace holdfast
