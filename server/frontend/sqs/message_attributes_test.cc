#include "server/frontend/sqs/message_attributes.h"

#include <gtest/gtest.h>

#include <string>

#include "server/frontend/sqs/digests.h"

namespace holdfast::sqs {
namespace {

TEST(SqsMessageAttributes, DigestAgreesWithTheJavaSdk) {
  Parameters map;
  map.ReadJson(R"({"to": {"DataType": "String", "StringValue": "anna"},
                   "n": {"DataType": "Number.int", "StringValue": "42"},
                   "b": {"DataType": "Binary", "BinaryValue": "AAH/"},
                   "Z": {"DataType": "String", "StringValue": "ü"}})");
  AttributeList attributes;
  ASSERT_FALSE(ReadMessageAttributes(map.root(), &attributes));
  EXPECT_EQ(Md5OfAttributes(attributes).view(), "1a203846ff9700d11152f0de23f8cc98");
}

TEST(SqsMessageAttributes, StringsArePlainWhileTheyFit) {
  const std::string large(kAttributeBytesMax - 1, 'x');
  const AttributeList sent = {{"a", "1", "Number"}, {"b", large, "String"}, {"c", "x", "String"}};
  const AttributeList stored = StoredAttributesOf(sent);
  EXPECT_EQ(stored[0].type, "Number");
  EXPECT_EQ(stored[1].type, "");
  EXPECT_EQ(stored[2].type, "String");
  EXPECT_TRUE(ShownAttributeOf(stored[1]) == sent[1]);
}

TEST(SqsMessageAttributes, ForeignOnesGetATypeThatFitsTheirValue) {
  EXPECT_EQ(ShownAttributeOf({"a", "\x01"}).value().type, "Binary");
  EXPECT_EQ(ShownAttributeOf({"a", "one", "Number"}).value().type, "String");
  EXPECT_EQ(ShownAttributeOf({"a", "\xff", "image/png"}).value().type, "Binary");
  EXPECT_FALSE(ShownAttributeOf({"a", ""}));
  EXPECT_FALSE(ShownAttributeOf({"\x01", "x"}));
}

}  // namespace
}  // namespace holdfast::sqs
