#include "server/engine/codec/step_codec.h"

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

TEST(StepCodec, EveryKindRoundTripsAndIsStrict) {
  RandomValues random(1);
  for (int i = 0; i < 300; ++i) {
    StepView step = random.AnyStep();
    const std::string bytes = EncodeStep(step);
    EXPECT_TRUE(DecodeStep(bytes).value() == step) << i;
    step.time = random.Time();
    std::string row = EncodeStepRow({step.time, bytes});
    EXPECT_TRUE(DecodeStepRow(row).value() == step) << i;
    EXPECT_EQ(StepOfRow(row), bytes);
    for (size_t size = 0; size < row.size(); ++size) {
      ASSERT_TRUE(absl::IsDataLoss(DecodeStepRow(row.substr(0, size)).status())) << size;
    }
    EXPECT_FALSE(DecodeStepRow(row + '\0').ok());
    ++row[0];
    EXPECT_FALSE(DecodeStepRow(row).ok());
  }
}

TEST(StepCodec, FieldsBeyondTheirBoundsAreRefused) {
  const auto decodes = [](const std::string& hex) {
    return DecodeStep(absl::HexStringToBytes(hex)).ok();
  };
  const auto expect_bound = [&](const std::string& within, const std::string& beyond) {
    EXPECT_TRUE(decodes(within)) << within;
    EXPECT_FALSE(decodes(beyond)) << beyond;
  };
  const auto filler = [](size_t bytes) { return std::string(2 * bytes, '6'); };
  expect_bound("050161", "000161");  // the kind
  expect_bound("050161", "060161");
  expect_bound("050161", "0500");  // the name
  expect_bound("05c801" + filler(200), "05c901" + filler(201));
  expect_bound("0101610200", "0101618200");      // a result that is only for a parent
  expect_bound("020161017100", "020161012d00");  // the queue
  expect_bound("020161017140" + filler(64), "020161017141" + filler(65));  // the digest
  expect_bound("0301610109000000000000", "0301610107000000000000");        // the ending
}

}  // namespace
}  // namespace holdfast
