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

}  // namespace
}  // namespace holdfast
