#include "server/services/manage/inspection/failure_groups.h"

#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "base/coding.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

std::string CursorBytes(const std::string& queue, int count = 1) {
  std::string bytes;
  for (int i = 0; i < count; ++i) {
    PutBytes(&bytes, queue);
    bytes.append(4, '\0');  // buried, from the start, without a bound
  }
  return bytes;
}

TEST(FailureGroupsTest, PageTokenCannotWidenPermissionsOrBounds) {
  // A cancelled engine answers UNAVAILABLE, which shows that the scan has begun.
  BlockingEngine blocking(nullptr);
  blocking.Cancel();
  const Answer* const scanned = FailureOf(absl::UnavailableError("")).answer;
  const Answer* const invalid = FailureOf(FieldError()).answer;
  const struct {
    std::string bytes;
    const Answer* answer;
  } cases[] = {
      {CursorBytes("mine", 60), scanned},
      {CursorBytes("mine", 61), invalid},
      {CursorBytes("mine") + CursorBytes("theirs"), &AnswerFor(OutcomeCode::kQueueNotFound)},
      {CursorBytes("mine").substr(0, 7), invalid},
      {CursorBytes("mine").replace(5, 1, "\3"), invalid},
      {CursorBytes("mine").replace(5, 1, "\2"), invalid},  // dead letters without an origin
      {CursorBytes("not a name"), invalid},
  };
  const auth::Caller caller(
      {.name = "app", .permissions = auth::Permissions::Parse({"inspect:mine"}).value()});
  for (const auto& each : cases) {
    SCOPED_TRACE(&each - cases);
    manage::v1::GroupFailuresRequest request;
    request.set_page_token(absl::WebSafeBase64Escape(each.bytes));
    manage::v1::GroupFailuresResponse response;
    const std::optional<Failure> failure =
        FailureGroups(&blocking).Group(caller, {}, request, &response);
    EXPECT_EQ(failure.value_or(Failure()).answer, each.answer);
  }
}

}  // namespace
}  // namespace holdfast
