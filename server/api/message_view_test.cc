#include "server/api/message_view.h"

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// A small response is kept for later calls, with all the memory of its strings.
TEST(MessageView, TrimmedJobKeepsNoMemoryOfWhatItOmits) {
  const std::string large(100'000, 'x');
  auto bytes = std::make_shared<std::string>();
  AppendPayload(bytes.get(), {.attributes = {}, .dedup_key = {}, .body = large});
  JobView view{.job = {}, .queue = "q", .payload = {.owner = bytes, .bytes = *bytes}};
  view.failures.emplace_back().stack = large;
  v1::Job brief;
  ASSERT_TRUE(FillJobView(view, {.parts = JobParts::kRecord}, {}, {}, &brief).ok());
  EXPECT_LT(brief.SpaceUsedLong(), 4096u);

  view.failures.clear();
  const JobDetail first_byte = {.parts = JobParts::kRecordAndPayload, .body_bytes_max = 1};
  v1::Job trimmed;
  ASSERT_TRUE(FillJobView(view, first_byte, {}, {}, &trimmed).ok());
  EXPECT_EQ(trimmed.body(), "x");
  EXPECT_LT(trimmed.SpaceUsedLong(), 4096u);
}

}  // namespace
}  // namespace holdfast
