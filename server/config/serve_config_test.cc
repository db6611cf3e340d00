#include "server/config/serve_config.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

// NOLINTBEGIN(concurrency-mt-unsafe): setenv, in a test with one thread.

ParsedServe Parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "serve");
  return ParseServe(static_cast<int>(arguments.size()), arguments.data());
}

TEST(ServeOptions, DefaultsAreTheDocumentedOnes) {
  const ParsedServe parsed = Parse({});
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(parsed.config->listen, "127.0.0.1:7400");
  EXPECT_EQ(parsed.config->listen_beanstalk, "127.0.0.1:11300");
  EXPECT_EQ(parsed.config->data_dir, "./holdfast-data");
  EXPECT_EQ(parsed.config->sync_interval, absl::ZeroDuration());
}

TEST(ServeOptions, TheBeanstalkdProtocolIsServedOnAPortOrASocket) {
  EXPECT_EQ(Parse({"--listen-beanstalk", "none"}).config->listen_beanstalk, "");
  for (const char* good : {"127.0.0.1:11300", "[::1]:0", "unix:/run/b.sock"}) {
    const ParsedServe parsed = Parse({"--listen-beanstalk", good});
    ASSERT_TRUE(parsed.config.has_value()) << good;
    EXPECT_EQ(parsed.config->listen_beanstalk, good);
  }
  for (const char* bad : {"11300", "unix:", "127.0.0.1:65536"}) {
    EXPECT_EQ(Parse({"--listen-beanstalk", bad}).exit_code, 2) << bad;
  }
}

TEST(ServeOptions, HttpHostsAreNamesWithoutPorts) {
  const ParsedServe parsed = Parse({"--http-hosts", "Q1.example.com:7480, *.example.org,*"});
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(parsed.config->http_hosts,
            (std::vector<std::string>{"q1.example.com", "*.example.org", "*"}));
  for (const char* bad : {"https://q1.example.com", "q*.example.com", ".example.com", "*.", ","}) {
    EXPECT_EQ(Parse({"--http-hosts", bad}).exit_code, 2) << bad;
  }
}

TEST(ServeOptions, FlagWinsOverEnvironmentAndEnvironmentOverFile) {
  const std::string file = std::string(std::getenv("TEST_TMPDIR")) + "/serve.conf";
  std::ofstream(file) << "listen = \"127.0.0.1:1\"\nshards = 3\nnode-id = 9\n";
  setenv("HOLDFAST_SHARDS", "4", 1);
  setenv("HOLDFAST_LISTEN", "127.0.0.1:2", 1);
  setenv("HOLDFAST_LOG_LEVEL", "error", 1);
  const ParsedServe parsed = Parse({"--config", file.c_str(), "--listen", "127.0.0.1:3"});
  unsetenv("HOLDFAST_SHARDS");
  unsetenv("HOLDFAST_LISTEN");
  unsetenv("HOLDFAST_LOG_LEVEL");
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(parsed.config->listen, "127.0.0.1:3");
  EXPECT_EQ(parsed.config->shards, 4u);
  EXPECT_EQ(parsed.config->node_id, 9u) << "what only the file says";
  EXPECT_EQ(parsed.config->log_level, "error");
}

TEST(ServeOptions, ASwitchNeedsNoValue) {
  EXPECT_FALSE(Parse({}).config->existing);
  EXPECT_TRUE(Parse({"--existing"}).config->existing);
  EXPECT_TRUE(Parse({"--existing", "--listen", "127.0.0.1:1"}).config->existing);
  EXPECT_FALSE(Parse({"--existing", "No"}).config->existing);
  EXPECT_EQ(Parse({"--existing", "perhaps"}).exit_code, 2);
}

TEST(ServeOptions, FileMayBeNamedByTheEnvironment) {
  const std::string file = std::string(std::getenv("TEST_TMPDIR")) + "/named.conf";
  std::ofstream(file) << "shards = 5\n";
  setenv("HOLDFAST_CONFIG", file.c_str(), 1);
  const ParsedServe parsed = Parse({});
  unsetenv("HOLDFAST_CONFIG");
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(parsed.config->shards, 5u);
}

TEST(ServeOptions, WrongAndEmptyVariables) {
  setenv("HOLDFAST_SHARDS", "many", 1);
  EXPECT_EQ(Parse({}).exit_code, 2) << "a wrong value is an error";
  EXPECT_EQ(Parse({"--shards", "2"}).exit_code, 2) << "also where a flag would win";
  setenv("HOLDFAST_SHARDS", "", 1);
  EXPECT_EQ(Parse({}).config->shards, 0u) << "an empty one says nothing";
  unsetenv("HOLDFAST_SHARDS");
}

TEST(ServeOptions, WrongValuesEndWithTheUsageCode) {
  for (const std::vector<const char*>& wrong : std::vector<std::vector<const char*>>{
           {"--shards", "4097"},
           {"--node-id", "0"},
           {"--listen", "nowhere"},
           {"--sync", "sometimes"},
           {"--max-body-bytes", "12"},
           {"--advertise", "host:0"},
           {"--advertise-client", "http://host:1"},
           {"--initial-cluster", "2=a:1,3=b:2"},
           {"--initial-cluster", "1=a:1,1=b:2"},
           {"--initial-cluster", "1=a:1,2=a:1"},
           {"--initial-cluster", "1=a:0"},
           {"--initial-cluster", "a:1"},
           {"--initial-cluster", "1=a:1,"},
           {"--initial-cluster", "1=a:1", "--advertise", "b:1"},
           {"--initial-cluster", "1=a:1,2=b:1", "--sync", "interval:5"},
           {"--rejoin"},
           {"--initial-cluster", "2=a:1", "--advertise", "b:1", "--sync", "interval:5"},
           {"--no-such-flag"}}) {
    const ParsedServe parsed = Parse(wrong);
    EXPECT_FALSE(parsed.config.has_value()) << wrong.front();
    EXPECT_EQ(parsed.exit_code, 2) << wrong.front();
  }
  EXPECT_EQ(Parse({"--help"}).exit_code, 0);
}

TEST(ServeOptions, InitialClusterIsTakenInAnyOrder) {
  const ParsedServe parsed =
      Parse({"--initial-cluster", "30=c:3,1=127.0.0.1:1,2=[::1]:2", "--node-id", "2"});
  ASSERT_TRUE(parsed.config.has_value());
  const std::vector<InitialNode> expected = {{1, "127.0.0.1:1"}, {2, "[::1]:2"}, {30, "c:3"}};
  EXPECT_EQ(parsed.config->initial_cluster, expected);
  EXPECT_EQ(InitialClusterText(expected), "1=127.0.0.1:1,2=[::1]:2,30=c:3");
  EXPECT_FALSE(parsed.config->listen_is_explicit);
  EXPECT_TRUE(Parse({"--listen", "127.0.0.1:7400"}).config->listen_is_explicit);
}

TEST(ServeOptions, SyncIsAlwaysOrAnInterval) {
  EXPECT_EQ(*ParseSync("always"), absl::ZeroDuration());
  EXPECT_EQ(*ParseSync("interval:250"), absl::Milliseconds(250));
  EXPECT_EQ(*ParseSync("interval:2s"), absl::Seconds(2));
  for (const char* wrong : {"", "interval", "interval:", "interval:0", "interval:60001",
                            "interval:2m", "interval:1500us", "never"}) {
    EXPECT_FALSE(ParseSync(wrong).ok()) << wrong;
  }
}

std::string Written(const std::string& name, const std::string& content) {
  std::string path = std::string(std::getenv("TEST_TMPDIR")) + "/" + name;
  std::ofstream(path, std::ios::binary) << content;
  return path;
}

// What is printed to standard error while a file is read.
std::string ErrorOf(const std::string& file) {
  ::testing::internal::CaptureStderr();
  const ParsedServe parsed = Parse({"--config", file.c_str()});
  EXPECT_FALSE(parsed.config.has_value());
  EXPECT_EQ(parsed.exit_code, 2);
  return ::testing::internal::GetCapturedStderr();
}

// The list was cut at its commas, which made three clusters of one node each.
TEST(ServeOptions, AValueInAFileMeansTheSameAsInAFlag) {
  const std::string members = "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3";
  const std::string file = Written("same.conf", "initial-cluster = " + members +
                                                    "\nnode-id = 2\ndata-dir = /my data#1\n"
                                                    "max-body-bytes = 2MiB\nsync = always\n");
  const ParsedServe parsed = Parse({"--config", file.c_str()});
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(InitialClusterText(parsed.config->initial_cluster), members);
  EXPECT_EQ(parsed.config->node_id, 2u);
  EXPECT_EQ(parsed.config->data_dir, "/my data#1");
  EXPECT_EQ(parsed.config->body_bytes_max, 2u << 20);
  const ParsedServe by_flags = Parse({"--initial-cluster", members.c_str(), "--node-id", "2",
                                      "--data-dir", "/my data#1", "--max-body-bytes", "2M"});
  ASSERT_TRUE(by_flags.config.has_value());
  EXPECT_EQ(by_flags.config->initial_cluster, parsed.config->initial_cluster);
  EXPECT_EQ(by_flags.config->data_dir, parsed.config->data_dir);
  EXPECT_EQ(by_flags.config->body_bytes_max, parsed.config->body_bytes_max);
}

TEST(ServeOptions, AnErrorInAFileNamesItTheLineAndTheReason) {
  const std::string file = Written("wrong.conf", "# Shards\nshards = 5000\n");
  EXPECT_EQ(ErrorOf(file),
            "holdfast serve: '" + file + "', line 2: shards: '5000' is not in [0, 4096]\n");
  Written("wrong.conf", "lisen = 127.0.0.1:1\n");
  EXPECT_EQ(ErrorOf(file), "holdfast serve: '" + file +
                               "', line 1: there is no setting 'lisen'; holdfast serve --help "
                               "lists them\n");
  Written("wrong.conf", "shards = 010\n");
  EXPECT_NE(ErrorOf(file).find("write 10 instead"), std::string::npos);
  Written("wrong.conf", "shards = 8#eight\n");
  EXPECT_NE(ErrorOf(file).find("put the comment on its own line"), std::string::npos);
  const std::string folder = std::getenv("TEST_TMPDIR");
  EXPECT_EQ(ErrorOf(folder), "holdfast serve: cannot read '" + folder + "': it is a directory\n");
  EXPECT_NE(ErrorOf(folder + "/none").find("No such file"), std::string::npos);
}

TEST(ServeOptions, AFlagReplacesAWrongValueInTheFile) {
  const std::string file = Written("replaced.conf", "shards = many\n");
  EXPECT_EQ(Parse({"--config", file.c_str(), "--shards", "3"}).config->shards, 3u);
}

// The path was cut at its space. The node would have begun again on an empty directory.
TEST(ServeOptions, ANodeThatLivesWhereAPathWasCutIsNotLeftBehind) {
  const std::string folder = std::string(std::getenv("TEST_TMPDIR")) + "/cut";
  std::filesystem::create_directories(folder + "/a");
  const std::string file = Written("cut.conf", "data-dir = " + folder + "/a#b\n");
  EXPECT_TRUE(Parse({"--config", file.c_str()}).config.has_value()) << "no node lives there";
  std::ofstream(folder + "/a/identity.json") << "{}";
  const std::string error = ErrorOf(file);
  EXPECT_NE(error.find("'" + folder + "/a#b'"), std::string::npos) << error;
  EXPECT_NE(error.find("'" + folder + "/a'"), std::string::npos) << error;
  std::filesystem::create_directories(folder + "/a#b");
  EXPECT_EQ(ErrorOf(file), error) << "an empty directory holds no node either";
  std::ofstream(folder + "/a#b/identity.json") << "{}";
  EXPECT_EQ(Parse({"--config", file.c_str()}).config->data_dir, folder + "/a#b");
}

TEST(ServeOptions, GrpcServerIsAcceptedButIsNotInTheHelp) {
  const std::string file = Written("grpc.conf", "grpc-server = library\n");
  EXPECT_TRUE(Parse({"--config", file.c_str()}).config.has_value());
  EXPECT_TRUE(Parse({"--grpc-server", "builtin"}).config.has_value());
  ::testing::internal::CaptureStdout();
  Parse({"--help"});
  const std::string help = ::testing::internal::GetCapturedStdout();
  EXPECT_NE(help.find("--http-hosts"), std::string::npos);
  EXPECT_EQ(help.find("--grpc-server"), std::string::npos);
}

TEST(ServeOptions, TheDocumentedFileIsValid) {
  std::ifstream page("docs/settings.md");
  const std::string text{std::istreambuf_iterator<char>(page), std::istreambuf_iterator<char>()};
  const std::string fence = "```ini\n";
  ASSERT_NE(text.find(fence), std::string::npos);
  const size_t begin = text.find(fence) + fence.size();
  const std::string file =
      Written("documented.conf", text.substr(begin, text.find("```", begin) - begin));
  const ParsedServe parsed = Parse({"--config", file.c_str()});
  ASSERT_TRUE(parsed.config.has_value());
  EXPECT_EQ(parsed.config->initial_cluster.size(), 3u);
  EXPECT_EQ(parsed.config->listen_beanstalk, "unix:/run/holdfast/beanstalk.sock");
  EXPECT_EQ(parsed.config->body_bytes_max, 4u << 20);
}

TEST(ServeOptions, PushAllowMayBeRepeatedOrComeFromAFile) {
  const ParsedServe flags = Parse({"--push-allow", "only, [::1]:80", "--push-allow=10.0.0.0/8",
                                   "--push-base-url", "https://q.example.com/"});
  EXPECT_EQ(flags.config.value().push_allow, "only,[::1]:80,10.0.0.0/8");
  EXPECT_EQ(flags.config.value().push_base_url, "https://q.example.com");
  const std::string file = Written("push.conf", "push-allow = [::1]:80, localhost # tests\n");
  EXPECT_EQ(Parse({"--config", file.c_str()}).config.value().push_allow, "[::1]:80,localhost");
  EXPECT_EQ(Parse({"--push-allow", "app.example"}).exit_code, 2);
  EXPECT_EQ(Parse({"--push-allow", ","}).exit_code, 2);
  for (const char* bad : {"q.example.com", "https://", "http://q/\r\nX: y", "http://a:b@q"}) {
    EXPECT_EQ(Parse({"--push-base-url", bad}).exit_code, 2) << bad;
  }
}

TEST(ServeOptions, SqsMaxDelayIsWholeSecondsAndNeverBelowThatOfSqs) {
  EXPECT_EQ(Parse({"--sqs-max-delay", "7d"}).config.value().sqs_delay_max, absl::Hours(168));
  for (const char* bad : {"899", "900.5s", "3651d"}) {
    EXPECT_EQ(Parse({"--sqs-max-delay", bad}).exit_code, 2) << bad;
  }
}

TEST(ServeOptions, CheckOnlySaysWhatWouldBeUsed) {
  const std::string file = Written("check.conf", "data-dir = /my data\nunflushed-bytes = 8M\n");
  ::testing::internal::CaptureStdout();
  const ParsedServe parsed = Parse({"--check", "--config", file.c_str(), "--listen", "[::1]:7400"});
  EXPECT_EQ(::testing::internal::GetCapturedStdout(),
            "the configuration is valid. It is equivalent to: holdfast serve --data-dir '/my data' "
            "--listen '[::1]:7400' --unflushed-bytes 8MiB\n");
  EXPECT_FALSE(parsed.config.has_value());
  EXPECT_EQ(parsed.exit_code, 0);
  EXPECT_EQ(Parse({"--check", "--shards", "5000"}).exit_code, 2);
}

TEST(ServeOptions, AddressesOfAllInterfacesLeadNobodyToANode) {
  EXPECT_EQ(Parse({"--initial-cluster", "1=0.0.0.0:1,2=b:1"}).exit_code, 2);
  EXPECT_EQ(Parse({"--join", "a:1", "--advertise", "0.0.0.0:1"}).exit_code, 2);
  EXPECT_TRUE(Parse({"--initial-cluster", "1=0.0.0.0:1"}).config.has_value());
  const ParsedServe joining = Parse({"--join", "a:1, b:2"});
  ASSERT_TRUE(joining.config.has_value());
  EXPECT_EQ(joining.config->join, std::vector<std::string>({"a:1", "b:2"}));
}

// NOLINTEND(concurrency-mt-unsafe)

}  // namespace
}  // namespace holdfast
