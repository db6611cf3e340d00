#include "server/api/outcome_table.h"

#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include "absl/status/status.h"
#include "base/disk_full.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/error_reason.pb.h"
#include "server/api/outcome_docs.h"

namespace holdfast {
namespace {

std::vector<Answer> AllAnswers() {
  std::vector<Answer> all(OutcomeAnswers().begin(), OutcomeAnswers().end());
  all.insert(all.end(), TroubleAnswers().begin(), TroubleAnswers().end());
  return all;
}

TEST(OutcomeTable, EveryReasonIsInThePublicEnumAndEveryEnumValueIsUsed) {
  std::set<std::string> used;
  for (const Answer& answer : AllAnswers()) {
    EXPECT_EQ(answer.ok(), answer.reason.empty()) << answer.sentence;
    if (answer.ok()) continue;
    v1::ErrorReason reason;
    EXPECT_TRUE(v1::ErrorReason_Parse(std::string(answer.reason), &reason)) << answer.reason;
    used.insert(std::string(answer.reason));
  }
  const auto* type = v1::ErrorReason_descriptor();
  for (int i = 1; i < type->value_count(); ++i) {
    EXPECT_TRUE(used.count(type->value(i)->name())) << type->value(i)->name();
  }
}

TEST(OutcomeTable, TheSameReasonHasTheSameAnswerEverywhere) {
  std::map<std::string_view, Answer> first;
  for (const Answer& answer : AllAnswers()) {
    if (answer.ok()) continue;
    const auto& other = first.emplace(answer.reason, answer).first->second;
    EXPECT_EQ(answer.status, other.status) << answer.reason;
    EXPECT_EQ(answer.beanstalkd, other.beanstalkd) << answer.reason;
    EXPECT_EQ(answer.http, other.http) << answer.reason;
    EXPECT_EQ(answer.retry_after_ms, other.retry_after_ms) << answer.reason;
  }
}

// The comments above each value of the enum, by the value's name.
std::map<std::string, std::string> EnumComments() {
  std::ifstream in("proto/holdfast/v1/error_reason.proto");
  EXPECT_TRUE(in);
  std::map<std::string, std::string> comment_of;
  std::string comment, line;
  while (std::getline(in, line)) {
    const size_t start = line.find_first_not_of(' ');
    if (start == std::string::npos) {
      comment.clear();
    } else if (line.compare(start, 3, "// ") == 0) {
      comment += line.substr(start + 3) + " ";
    } else if (line.find(" = ") != std::string::npos) {
      comment_of[line.substr(start, line.find(' ', start) - start)] = comment;
    }
  }
  return comment_of;
}

TEST(OutcomeTable, TheEnumSaysTheStatusCodeOfEachReason) {
  std::map<std::string, std::string> comment_of = EnumComments();
  for (const Answer& answer : AllAnswers()) {
    if (answer.ok()) continue;
    const std::string& comment = comment_of[std::string(answer.reason)];
    EXPECT_EQ(comment.substr(0, comment.find('.')), absl::StatusCodeToString(answer.status))
        << answer.reason;
  }
}

TEST(OutcomeTable, TheEnumPromisesRetryInfoWhereThereIsOne) {
  std::map<std::string, std::string> comment_of = EnumComments();
  for (const Answer& answer : AllAnswers()) {
    if (answer.ok()) continue;
    const bool promised =
        comment_of[std::string(answer.reason)].find("google.rpc.RetryInfo") != std::string::npos;
    EXPECT_EQ(promised, answer.retry_after_ms > 0) << answer.reason;
  }
}

// A limit on queues, schedules, tokens or tasks does not pass by itself.
TEST(OutcomeTable, WaitingHelpsWhereRoomOrANodeIsMissing) {
  for (const Answer& answer : AllAnswers()) {
    const bool passes =
        (answer.status == absl::StatusCode::kResourceExhausted &&
         !answer.reason.starts_with("TOO_MANY_") && answer.reason != "CATALOG_FULL") ||
        answer.status == absl::StatusCode::kUnavailable;
    EXPECT_EQ(answer.retry_after_ms > 0, passes) << answer.reason;
  }
}

TEST(OutcomeTable, CertainlyNotExecutedAndUnknownAreToldApart) {
  EXPECT_EQ(AnswerFor(Trouble::kUnavailable).status, absl::StatusCode::kUnavailable);
  EXPECT_EQ(AnswerFor(Trouble::kOutcomeUnknown).status, absl::StatusCode::kUnknown);
  EXPECT_EQ(AnswerFor(Trouble::kOutcomeUnknown).beanstalkd, "(closes)");
  // Clients repeat a 503 by themselves, so it says that nothing was done.
  for (const Answer& answer : AllAnswers()) {
    if (answer.http != 503) continue;
    EXPECT_NE(answer.sentence.find("nothing was done"), std::string_view::npos) << answer.sentence;
  }
}

TEST(OutcomeTable, EngineStatusesHaveTheirTroubles) {
  EXPECT_EQ(TroubleOf(absl::UnavailableError("x")), Trouble::kUnavailable);
  EXPECT_EQ(TroubleOf(absl::ResourceExhaustedError("x")), Trouble::kOverloaded);
  EXPECT_EQ(TroubleOf(DiskFullError("write log/1")), Trouble::kDiskFull);
  EXPECT_EQ(TroubleOf(absl::UnknownError("x")), Trouble::kOutcomeUnknown);
  EXPECT_EQ(TroubleOf(absl::DataLossError("x")), Trouble::kDataDamaged);
  EXPECT_EQ(TroubleOf(absl::InternalError("x")), Trouble::kInternal);
  EXPECT_EQ(TroubleOf(absl::AlreadyExistsError("x")), Trouble::kInternal);
  EXPECT_EQ(TroubleOf(absl::FailedPreconditionError("x")), Trouble::kRefused);
  EXPECT_EQ(TroubleOf(absl::AbortedError("x")), Trouble::kChanged);
  EXPECT_EQ(TroubleOf(absl::UnimplementedError("x")), Trouble::kNeedsUpgrade);
}

TEST(OutcomeTable, DocsHaveTheCurrentTable) {
  std::ifstream in("docs/errors-and-limits.md");
  std::stringstream text;
  text << in.rdbuf();
  const auto updated = WithCurrentOutcomeTable(text.str());
  ASSERT_TRUE(updated.ok()) << updated.status();
  EXPECT_EQ(*updated, text.str()) << "the table is stale: run tools/generate";
}

TEST(OutcomeTable, MissingMarkersAreNamed) {
  EXPECT_EQ(WithCurrentOutcomeTable("text").status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(WithCurrentOutcomeTable(kOutcomeTableBegin).status().code(),
            absl::StatusCode::kNotFound);
}

}  // namespace
}  // namespace holdfast
