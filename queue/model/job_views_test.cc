#include "queue/model/job_views.h"

#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"

namespace holdfast {
namespace {

TEST(JobViews, DelayAndTtlKeepRunningInTransit) {
  Job job;
  job.state = JobState::kDelayed;
  job.due = LogTime::FromMicros(150);
  job.travel = Travel::kMove;
  AsOutboxEntry entry(job);
  entry.CarryTimes(LogTime::FromMicros(100), LogTime::FromMicros(200));
  entry.set_departure(LogTime::FromMicros(100));
  EXPECT_EQ(entry.DelayLeft(LogTime::FromMicros(90)).micros(), 50);
  EXPECT_EQ(entry.DelayLeft(LogTime::FromMicros(160)).micros(), 0);
  EXPECT_EQ(entry.TtlLeft(LogTime::FromMicros(120)).micros(), 80);
  EXPECT_EQ(entry.TtlLeft(LogTime::FromMicros(300)).micros(), 1);
  entry.DeductElapsedDelay(LogTime::FromMicros(120));
  entry.set_departure(LogTime::FromMicros(120));
  EXPECT_EQ(entry.DelayLeft(LogTime::FromMicros(130)).micros(), 20);
  EXPECT_FALSE(entry.is_renewed());
  entry.Renew();
  EXPECT_TRUE(entry.is_renewed());
}

TEST(JobViews, FinishedJobIsListedByItsEndAndExpiresWithItsRecord) {
  Job job;
  job.state = kHiddenState;
  job.ending = Ending::kDone;
  AsFinished finished(job);
  finished.set_end_time(LogTime::FromMicros(5));
  finished.set_record_expiry(LogTime::FromMicros(9));
  EXPECT_EQ(ListKeyOf(job).key, 5U);
  EXPECT_EQ(PlacesOf(job).expires.micros(), 9U);
  EXPECT_FALSE(IsBuried(job));
  EXPECT_TRUE(finished.has_record());
  finished.ClearRecord();
  EXPECT_FALSE(finished.has_record());
}

TEST(JobViews, AwaitedPushIsNotOnItsLastTry) {
  Job job;
  job.state = JobState::kReserved;
  AsReserved reserved(job);
  reserved.SetHolder({.node = NodeId(1)});
  reserved.MarkLastTry();
  EXPECT_TRUE(reserved.is_last_try());
  EXPECT_FALSE(reserved.awaits_ack());
  reserved.AwaitAck(LogTime::FromMicros(7));
  EXPECT_FALSE(reserved.is_last_try());
  EXPECT_TRUE(reserved.awaits_ack());
  reserved.SetHolder(Holder());
  EXPECT_FALSE(reserved.awaits_ack());
}

TEST(JobViews, HolderFlagsAreIndependentAndKeepTheirStoredValues) {
  Holder holder = {NodeId(1), 2, 3};
  holder.HearAllEnds();
  EXPECT_TRUE(holder.hears_all_ends());
  EXPECT_FALSE(holder.outlives_node());
  holder.incarnation = Holder::OutlivingIncarnation(2);
  EXPECT_TRUE(holder.outlives_node());
  EXPECT_EQ(holder.incarnation, 0x4000'0000'0000'0002U);
  EXPECT_EQ(holder.n, 0x4000'0000'0000'0003U);
}

TEST(JobViews, ProgressIsNotAResult) {
  const JobNote progress = JobNote::OfProgress(LogTime::FromMicros(1), {5, "half"});
  EXPECT_TRUE(progress.as_progress() == (ProgressView{5, "half"}));
  EXPECT_TRUE(progress.as_result() == ResultView());
  const JobNote result = {.result = ResultKind::kText, .value = "done"};
  EXPECT_TRUE(result.as_result() == (ResultView{ResultKind::kText, "done"}));
}

}  // namespace
}  // namespace holdfast
