// Three nodes that are configured by files, and what scripts learn of them: `holdfast health` and
// the exit codes of `holdfast cluster status`, from a cluster that is well to one that is gone.

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/testing/free_address.h"
#include "base/testing/wait.h"
#include "gtest/gtest.h"
#include "tests/harness/server_process.h"
#include "tests/support/process.h"

namespace holdfast {
namespace {

using testing::BuiltFile;
using testing::Process;
using testing::TemporaryDirectory;

constexpr absl::Duration kPatience = absl::Seconds(120);

struct Said {
  int exit = -1;
  std::string text;
};

class Health : public ::testing::Test {
 protected:
  Health() {
    for (int node = 1; node <= 3; ++node) addresses_.push_back(FreeAddress());
    for (int node = 1; node <= 3; ++node) Launch(node, testing::InitialCluster(addresses_));
  }

  std::string FolderOf(int node) { return absl::StrCat(directory_.path(), "/node #", node); }

  void Launch(int node, const std::string& members) {
    const std::string file = absl::StrCat(directory_.path(), "/", node, ".conf");
    std::ofstream(file) << "\xef\xbb\xbf# Node " << node << "\r\nNODE_ID = " << node
                        << "\r\ndata-dir = \"" << FolderOf(node)
                        << "\"\r\ninitial-cluster = " << members
                        << "\r\nlisten-beanstalk = none\r\nlisten-http = none\r\nshards = 4\r\n";
    auto process = Process::Start({.command = {binary_, "serve", "--config", file},
                                   .environment = {},
                                   .log_path = absl::StrCat(directory_.path(), "/log", node)});
    CHECK(process.ok());
    nodes_.push_back(*std::move(process));
  }

  Said Run(std::vector<std::string> arguments, const std::string& endpoint) {
    arguments.insert(arguments.begin(), binary_);
    auto process = Process::Start({.command = std::move(arguments),
                                   .environment = {{"HOLDFAST_ENDPOINT", endpoint}},
                                   .log_path = absl::StrCat(directory_.path(), "/run", ++runs_)});
    CHECK(process.ok());
    const auto exit = (*process)->Wait(kPatience);
    CHECK(exit.ok());
    return {.exit = exit->code, .text = (*process)->Log()};
  }

  // Runs it until it ends with this code.
  std::string AwaitExit(int code, const std::vector<std::string>& arguments,
                        const std::string& endpoint) {
    Said said;
    EXPECT_TRUE(testing::WaitUntil([&] { return (said = Run(arguments, endpoint)).exit == code; }))
        << absl::StrJoin(arguments, " ") << " ends with " << said.exit << ", not " << code << ": "
        << said.text;
    return said.text;
  }

  const std::string binary_ = BuiltFile("server/holdfast");
  TemporaryDirectory directory_;
  std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<Process>> nodes_;
  int runs_ = 0;
};

void ExpectHas(const std::string& text, const std::string& part) {
  EXPECT_NE(text.find(part), std::string::npos) << part << ": " << text;
}

// A lost majority was reported as success.
TEST_F(Health, IsToldByExitCodes) {
  const std::string& first = addresses_[0];
  const Said up = Run({"health", "--cluster", "--wait", "100s"}, first);
  ASSERT_EQ(up.exit, 0) << up.text << nodes_[0]->Log();
  EXPECT_EQ(Run({"health", "--wait", "100s"}, first).exit, 0);
  AwaitExit(0, {"cluster", "status"}, first);

  nodes_[2]->Kill();
  ExpectHas(AwaitExit(6, {"cluster", "status"}, first),
            "the cluster serves, but node 3 is missing");
  EXPECT_EQ(AwaitExit(0, {"health", "--cluster"}, first),
            "the cluster serves, but node 3 is missing\n");

  nodes_[1]->Kill();
  const std::string lost = "no majority: 2 of 3 voting members cannot be reached (nodes 2, 3";
  ExpectHas(AwaitExit(5, {"cluster", "status"}, first), lost);
  ExpectHas(AwaitExit(5, {"health", "--cluster"}, first), lost);

  nodes_[0]->Kill();
  ExpectHas(AwaitExit(4, {"health"}, first), "no answer");
  EXPECT_EQ(Run({"cluster", "status", "--timeout", "1s"}, first).exit, 4);
}

// Also those that RocksDB makes.
TEST_F(Health, NoFileOfANodeIsOpenToOtherUsers) {
  ASSERT_EQ(Run({"health", "--wait", "100s"}, addresses_[0]).exit, 0);
  int files = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(FolderOf(1))) {
    struct stat info = {};
    ASSERT_EQ(lstat(entry.path().c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 077, 0u) << entry.path();
    ++files;
  }
  EXPECT_GT(files, 5);
}

}  // namespace
}  // namespace holdfast
