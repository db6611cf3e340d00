#include "base/private_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {
namespace {

std::string NewFolder() {
  std::string path = std::string(std::getenv("TEST_TMPDIR")) + "/dir.XXXXXX";
  EXPECT_NE(mkdtemp(path.data()), nullptr);
  return path;
}

mode_t ModeOf(const std::string& path) {
  struct stat info = {};
  EXPECT_EQ(stat(path.c_str(), &info), 0) << path;
  return info.st_mode & 07777;
}

void Write(const std::string& path, mode_t mode) {
  std::ofstream(path) << "x";
  EXPECT_EQ(chmod(path.c_str(), mode), 0);
}

void MakeFolder(const std::string& path, mode_t mode) {
  std::filesystem::create_directory(path);
  EXPECT_EQ(chmod(path.c_str(), mode), 0);
}

// The jobs of every node could be read by everybody on its machine.
TEST(PrivateFiles, ADataDirectoryIsClosedToOthers) {
  umask(022);
  const std::string path = NewFolder() + "/data";
  const auto dir = DataDir::Open(path, {});
  ASSERT_TRUE(dir.ok()) << dir.status();
  EXPECT_EQ(ModeOf(path), 0700u);
  EXPECT_EQ(ModeOf(path + "/identity.json"), 0600u);
  EXPECT_EQ(ModeOf(path + "/LOCK"), 0600u);
  std::ofstream(path + "/made-by-a-library") << "x";
  EXPECT_EQ(ModeOf(path + "/made-by-a-library"), 0600u);
  EXPECT_EQ(ModeForOthers(0777), 0755u) << "as the process was started";
}

TEST(PrivateFiles, TheNextStartCorrectsWhatIsOpen) {
  const std::string path = NewFolder() + "/data";
  { ASSERT_TRUE(DataDir::Open(path, {}).ok()); }
  ASSERT_EQ(chmod(path.c_str(), 02755), 0);
  MakeFolder(path + "/state", 0755);
  Write(path + "/state/000012.sst", 0644);
  const std::string other_disk = NewFolder();
  MakeFolder(other_disk + "/log", 0750);
  Write(other_disk + "/log/1", 0640);
  std::filesystem::create_symlink(other_disk + "/log", path + "/log");
  Write(other_disk + "/of-others", 0644);
  std::filesystem::create_symlink(other_disk + "/of-others", path + "/state/link");
  ASSERT_TRUE(DataDir::Open(path, {}).ok());
  EXPECT_EQ(ModeOf(path), 02700u);
  EXPECT_EQ(ModeOf(path + "/state"), 0700u);
  EXPECT_EQ(ModeOf(path + "/state/000012.sst"), 0600u);
  EXPECT_EQ(ModeOf(other_disk + "/log"), 0700u);
  EXPECT_EQ(ModeOf(other_disk + "/log/1"), 0600u);
  EXPECT_EQ(ModeOf(other_disk + "/of-others"), 0644u);
}

TEST(PrivateFiles, ADirectoryOfAnotherUserStaysAsItIs) {
  const std::string path = NewFolder();
  ASSERT_EQ(chmod(path.c_str(), 0755), 0);
  Write(path + "/file", 0644);
  const absl::Status status = MakePrivate(path, geteuid() + 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_NE(status.message().find("its permissions stay 0755"), std::string::npos) << status;
  EXPECT_EQ(ModeOf(path), 0755u);
  EXPECT_EQ(ModeOf(path + "/file"), 0644u);
}

}  // namespace
}  // namespace holdfast
