#include "server/services/calls/running_logs.h"

#include <cstdint>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

void SendLog(RunningLogs* logs, uint64_t job, const std::string& text,
             OutcomeCode code = OutcomeCode::kOk) {
  v1::TouchRequest request;
  request.add_leases()->set_job_id(job);
  request.mutable_leases(0)->set_token(1);
  request.set_log(text);
  ExecuteResult result;
  result.outcome.items.emplace_back().code = code;
  logs->Watch(request, [](const ExecuteResult&) {})(std::move(result));
}

std::string LogText(const RunningLogs& logs, uint64_t job, uint64_t token = 1) {
  return logs.Find(JobId(job), LeaseToken(token)).value_or(RunningLogs::Log()).text;
}

TEST(RunningLogs, OnlyAValidLeaseReplacesTheLog) {
  RunningLogs logs;
  SendLog(&logs, 7, "first");
  SendLog(&logs, 7, "second");
  SendLog(&logs, 7, "forged", OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(LogText(logs, 7), "second");
  EXPECT_EQ(LogText(logs, 7, 2), "");
}

TEST(RunningLogs, KeepsTheEndFromAWholeCharacterOn) {
  RunningLogs logs;
  const std::string rest(RunningLogs::kLogBytesMax - 1, 'x');
  SendLog(&logs, 7, "start \xc3\xa9" + rest);
  EXPECT_EQ(LogText(logs, 7), rest);
}

TEST(RunningLogs, TheLogsThatWereSentLongestAgoMakeRoom) {
  RunningLogs logs;
  const std::string text(RunningLogs::kLogBytesMax, 'x');
  const uint64_t jobs = RunningLogs::kTotalBytesMax / text.size();
  for (uint64_t job = 2; job < 2 + jobs; ++job) {
    SendLog(&logs, job, text);
    SendLog(&logs, 1, "still running");
  }
  EXPECT_EQ(LogText(logs, 1), "still running");
  EXPECT_EQ(LogText(logs, 2), "");
  EXPECT_EQ(LogText(logs, 1 + jobs), text);
}

}  // namespace
}  // namespace holdfast
