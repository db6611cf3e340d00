#include "queue/model/command_traits.h"

#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

struct SettleAndEnqueue {
  LeaseRefs leases;
  std::vector<JobSpec> jobs;
};

template <class Body>
int RowsThatFit(CommandAdds adds) {
  int fitting = 0;
  for (int route = 0; route <= static_cast<int>(CommandRoute::kNotRouted); ++route) {
    fitting += command_table::Fits<Body>(
        {static_cast<CommandRoute>(route), kFirstLevel, adds, CommandActor::kCaller, "other"});
  }
  return fitting;
}

TEST(CommandTraits, NoRowFitsACommandWithLeasesAndJobs) {
  EXPECT_EQ(RowsThatFit<SettleAndEnqueue>(CommandAdds::kJobs), 0);
  EXPECT_EQ(RowsThatFit<SettleAndEnqueue>(CommandAdds::kNoJobs), 0);
  EXPECT_EQ(RowsThatFit<DeleteCommand>(CommandAdds::kNoJobs), 1);
}

TEST(CommandTraits, ARowCannotHideJobs) {
  EXPECT_EQ(RowsThatFit<EnqueueCommand>(CommandAdds::kNoJobs), 0);
  EXPECT_EQ(RowsThatFit<TickCommand>(CommandAdds::kNoJobs), 0);
}

TEST(CommandTraits, CountsAddedJobs) {
  TickCommand tick = {.payload = "abc"};
  EXPECT_EQ(JobsAddedBy(tick).count, 0u);
  tick.job.emplace();
  EXPECT_EQ(JobsAddedBy(tick).count, 1u);
  EXPECT_EQ(JobsAddedBy(tick).bytes, 3u);

  EnqueueCommand enqueue;
  enqueue.jobs.resize(2);
  for (JobSpec& job : enqueue.jobs) job.payload_size_bytes = 5;
  EXPECT_EQ(JobsAddedBy(enqueue).count, 2u);
  EXPECT_EQ(JobsAddedBy(enqueue).bytes, 10u);
  EXPECT_EQ(JobsAddedBy(DeleteCommand()).count, 0u);
}

}  // namespace
}  // namespace holdfast
