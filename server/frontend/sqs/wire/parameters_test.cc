#include "server/frontend/sqs/wire/parameters.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace holdfast::sqs {
namespace {

std::string_view TakeCode(Parameters* parameters) {
  const auto error = parameters->TakeError();
  return error ? NamesOf(error->code).query_code : "OK";
}

std::string TextOfFields(const Field::List& fields) {
  std::string text;
  for (const Field& field : fields) {
    text.append(field.key()).append("=").append(field.Text().value_or("-")).append(";");
  }
  return text;
}

TEST(RequestParameters, BothProtocolsReadAlike) {
  Parameters json;
  json.ReadJson(R"({"Entries": [{"Id": "a b\u00fc", "DelaySeconds": 7}, {"MessageAttributes":
      {"x.y": {"BinaryValue": "AAH/"}}}], "tags": {"k": "", "n": null}, "TagKeys": []})");
  Parameters form;
  form.ReadForm("Tag.1.Key=k&Tag.1.Value=&Tag.2.Key=n&TagKey=");
  form.ReadForm(
      "SendMessageBatchRequestEntry.10.MessageAttribute.1.Value.BinaryValue=AAH%2f&"
      "SendMessageBatchRequestEntry.9.Id=a+b%C3%BC&SendMessageBatchRequestEntry.9.DelaySeconds=7&"
      "SendMessageBatchRequestEntry.10.MessageAttribute.1.Name=x.y");
  for (Parameters* const parameters : {&json, &form}) {
    const Field root = parameters->root();
    const Field::List entries = root["Entries"].Items();
    ASSERT_EQ(entries.size(), 2u);
    EXPECT_EQ(entries[0]["Id"].RequiredText(), "a b\xC3\xBC");
    EXPECT_EQ(entries[0]["DelaySeconds"].Integer(0, 7).value_or(-1), 7);
    const Field::List attributes = entries[1]["MessageAttributes"].Members();
    ASSERT_EQ(attributes.size(), 1u);
    EXPECT_EQ(attributes[0].key(), "x.y");
    EXPECT_EQ(attributes[0]["BinaryValue"].Binary().value_or(""), std::string({0, 1, '\xFF'}));
    EXPECT_EQ(TextOfFields(root["Tags"].Members()), "k=;n=-;");
    EXPECT_TRUE(root["TagKeys"].Items().empty());
    EXPECT_EQ(TakeCode(parameters), "OK");
    EXPECT_EQ(entries[1]["Id"].RequiredText(), "");
    EXPECT_EQ(TakeCode(parameters), "MissingParameter");
  }
}

TEST(RequestParameters, FormsMayOmitAnIndexOrAddMember) {
  Parameters form;
  form.ReadForm("AttributeName=All&Attribute.Name=a&Attribute.Value=5%&TagKeys.member.1=k");
  EXPECT_EQ(TextOfFields(form.root()["AttributeNames"].Items()), "AttributeNames=All;");
  EXPECT_EQ(TextOfFields(form.root()["Attributes"].Members()), "a=5%;");
  EXPECT_EQ(TextOfFields(form.root()["TagKeys"].Items()), "TagKeys=k;");
}

TEST(RequestParameters, WrongNumbersAreNeverRoundedOrWrapped) {
  for (const char* value :
       {"11", "-1", "1.5", "18446744073709551617", "\"\"", "true", "[]", "1,"}) {
    const std::string text = std::string("{\"n\":") + value + "}";
    Parameters json;
    json.ReadJson(text);
    json.root()["n"].Integer(0, 10);
    EXPECT_EQ(TakeCode(&json), "InvalidParameterValue") << value;
  }
}

TEST(RequestParameters, HalfASurrogatePairIsInvalidContent) {
  Parameters json;
  json.ReadJson("{\"MessageBody\": \"\\ud800\"}");
  EXPECT_EQ(TakeCode(&json), "InvalidMessageContents");
}

TEST(RequestParameters, TheNumberOfValuesIsBounded) {
  std::string list = "[0";
  for (size_t i = 1; i < Parameters::kValuesMax; ++i) list += ",0";
  list += "]";
  Parameters json;
  json.ReadJson(list);
  EXPECT_EQ(TakeCode(&json), "InvalidParameterValue");
  for (const char separator : {'&', '.'}) {
    const std::string text(Parameters::kValuesMax + 1, separator);
    Parameters form;
    form.ReadForm(text);
    EXPECT_EQ(TakeCode(&form), "InvalidParameterValue") << separator;
  }
}

}  // namespace
}  // namespace holdfast::sqs
