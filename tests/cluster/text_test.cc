// What people write and read, through the command line as a process: files saved in any way, and
// text that tries to look like Holdfast's own.

#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "gtest/gtest.h"
#include "tests/harness/server_process.h"
#include "tests/support/process.h"

namespace holdfast {
namespace {

using testing::BuiltFile;
using testing::Process;
using testing::ServerProcess;
using testing::TemporaryDirectory;
using Bodies = std::vector<std::string>;

constexpr absl::Duration kPatience = absl::Seconds(60);

struct Said {
  int exit = -1;
  std::string text;
};

class Text : public ::testing::Test {
 protected:
  Text() {
    auto server = ServerProcess::Start({.data_directory = directory_.path() + "/data",
                                        .log_path = directory_.path() + "/server.log"},
                                       kPatience);
    CHECK(server.ok());
    server_ = *std::move(server);
  }

  Said Run(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), binary_);
    auto process = Process::Start({.command = std::move(arguments),
                                   .environment = {{"HOLDFAST_ENDPOINT", server_->address()}},
                                   .log_path = absl::StrCat(directory_.path(), "/run", ++runs_)});
    CHECK(process.ok());
    const auto exit = (*process)->Wait(kPatience);
    CHECK(exit.ok());
    return {.exit = exit->code, .text = (*process)->Log()};
  }

  Said EnqueueLines(const std::string& queue, const std::string& content,
                    const std::vector<std::string>& flags = {}) {
    const std::string path = directory_.path() + "/" + queue;
    std::ofstream(path, std::ios::binary) << content;
    std::vector<std::string> arguments = {"enqueue", queue, "--lines", path};
    arguments.insert(arguments.end(), flags.begin(), flags.end());
    return Run(arguments);
  }

  Bodies BodiesOf(const std::string& queue) {
    const std::string text = Run({"jobs", "list", queue, "--bodies", "--format", "json"}).text;
    Bodies bodies;
    for (const auto& job : nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false)) {
      bodies.push_back(job.value("body", "not UTF-8"));
    }
    return bodies;
  }

  const std::string binary_ = BuiltFile("server/holdfast");
  TemporaryDirectory directory_;
  std::unique_ptr<ServerProcess> server_;
  int runs_ = 0;
};

TEST_F(Text, GivesTheSameJobsHoweverItWasSaved) {
  const Said windows = EnqueueLines("windows",
                                    "\xef\xbb\xbf"
                                    "a\r\n\r\nb");
  EXPECT_EQ(windows.exit, 0);
  EXPECT_EQ(windows.text, "2 jobs enqueued, 1 empty line skipped\n");
  EXPECT_EQ(BodiesOf("windows"), Bodies({"a", "b"}));
  EXPECT_EQ(EnqueueLines("raw", "a\r\n\r\nb", {"--raw"}).text, "3 jobs enqueued\n");
  EXPECT_EQ(BodiesOf("raw"), Bodies({"a\r", "\r", "b"}));
  const Said old_page = EnqueueLines("old", "a\nbj\xf6rn\n");
  EXPECT_EQ(old_page.exit, 0);
  EXPECT_NE(old_page.text.find("line 2 is not UTF-8"), std::string::npos) << old_page.text;
}

// A folder was an empty file: "0 jobs enqueued".
TEST_F(Text, OfAFolderIsAnError) {
  const Said folder = Run({"enqueue", "q", "--lines", directory_.path()});
  EXPECT_EQ(folder.exit, 2);
  EXPECT_NE(folder.text.find("it is a directory"), std::string::npos) << folder.text;
}

TEST_F(Text, OfUsersCannotPassForOutput) {
  ASSERT_EQ(Run({"enqueue", "q", "x", "--attribute", "k=v\nstate: forged \x1b[31m"}).exit, 0);
  const std::string shown = Run({"peek", "q"}).text;
  EXPECT_NE(shown.find("\nattribute k: v\\nstate: forged \\x1b[31m\n"), std::string::npos) << shown;
}

}  // namespace
}  // namespace holdfast
