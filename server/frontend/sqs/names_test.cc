#include "server/frontend/sqs/names.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace holdfast::sqs {
namespace {

TEST(SqsNames, SuffixCountsTowardsTheLength) {
  EXPECT_TRUE(IsQueueName(std::string(75, 'a') + ".fifo"));
  EXPECT_FALSE(IsQueueName(std::string(76, 'a') + ".fifo"));
  for (const char* name : {"", ".fifo", "-a", "a.b", "a.fifo.fifo", "a*", "a,b"}) {
    EXPECT_FALSE(IsQueueName(name)) << name;
  }
}

TEST(SqsNames, ArnMayHaveAnyRegionAndAccount) {
  EXPECT_EQ(QueueOfArn("arn:aws-cn:sqs:cn-north-1:12:a.fifo").value_or(""), "a.fifo");
  for (const char* arn : {"", "a", "arn:aws:sns:r:1:a", "arn:aws:sqs:r:a",
                          "arn:aws:sqs:r:1:", "arn:aws:sqs:r:1:a:b", "arn:aws:sqs:\":1:a"}) {
    EXPECT_FALSE(QueueOfArn(arn)) << arn;
  }
}

TEST(SqsNames, TextIsCheckedAtEveryOffset) {
  for (size_t offset = 0; offset <= 17; ++offset) {
    for (const char* legal : {"\t\r\n", "\x7f", "\xef\xbf\xbd", "\xf4\x8f\xbf\xbf"}) {
      EXPECT_TRUE(IsMessageText(std::string(17, ' ').insert(offset, legal))) << offset;
    }
    for (const char* illegal : {"\x1f", "\x80", "\xc3", "\xed\xa0\x80", "\xef\xbf\xbe"}) {
      EXPECT_FALSE(IsMessageText(std::string(17, ' ').insert(offset, illegal))) << offset;
    }
  }
}

TEST(SqsNames, NumbersAreDecimal) {
  for (const char* text : {"0", "-1.50", "+.5", "007.", "1E-128"}) {
    EXPECT_TRUE(IsDecimalNumber(text)) << text;
  }
  for (const char* text : {"", ".", "-", "1e", "e1", "NaN", "0x1", "1,5", " 1"}) {
    EXPECT_FALSE(IsDecimalNumber(text)) << text;
  }
}

}  // namespace
}  // namespace holdfast::sqs
