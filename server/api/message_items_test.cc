#include "server/api/message_items.h"

#include <google/protobuf/message.h>

#include <cstddef>
#include <string>

#include "gtest/gtest.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

std::string ItemViolationText(const Violation& violation) {
  return violation == nullptr ? "" : violation->field + ": " + violation->description;
}

std::string ExcessItemsOf(const google::protobuf::Message& message, size_t items_max = 2000) {
  return ItemViolationText(
      CheckMessageItems(*message.GetDescriptor(), message.SerializeAsString(), items_max));
}

TEST(MessageItemsTest, ListWithALimitGetsTheErrorOfItsHandler) {
  v1::DeleteJobsRequest ids;
  v1::ReserveRequest reserve;
  v1::EnqueueRequest enqueue;
  enqueue.add_jobs();
  auto& attributes = *enqueue.add_jobs()->mutable_attributes();
  for (int i = 0; i < 3000; ++i) {
    ids.add_job_ids(1000);
    reserve.add_queues("q");
    attributes[std::to_string(i)] = "";
  }
  EXPECT_EQ(ExcessItemsOf(ids, 3000), "");
  EXPECT_EQ(ExcessItemsOf(ids), ItemViolationText(CheckItems("job_ids", 3000)));
  EXPECT_EQ(ExcessItemsOf(reserve),
            ItemViolationText(CheckQueueNames("queues", reserve.queues(), nullptr)));
  EXPECT_EQ(ExcessItemsOf(enqueue), "jobs[1].attributes: has 3000 pairs, more than 32");
}

TEST(MessageItemsTest, OtherItemsGetTheLimitOfTheWholeMessage) {
  v1::UpdateQueueRequest update;
  v1::EnqueueRequest unknown;
  v1::JobSpec* const job = unknown.add_jobs();
  for (int i = 0; i < 3000; ++i) {
    update.mutable_update_mask()->add_paths("ttl");
    v1::JobSpec::GetReflection()->MutableUnknownFields(job)->AddVarint(99, 1);
  }
  EXPECT_EQ(ExcessItemsOf(update), "update_mask.paths: has 3000 items, more than 2000");
  EXPECT_EQ(ExcessItemsOf(unknown),
            "request: has more than 2000 list elements, map pairs, nested messages and unknown "
            "fields together");
}

}  // namespace
}  // namespace holdfast
