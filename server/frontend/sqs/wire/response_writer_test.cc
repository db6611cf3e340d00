#include "server/frontend/sqs/wire/response_writer.h"

#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast::sqs {
namespace {

std::string SampleResult(Protocol protocol) {
  ResponseWriter out(protocol, "Do");
  out.BeginList("Urls", "Url");
  out.Item("<\"&\r\n\x01\xFF");
  out.Item("[");
  out.End();
  out.BeginMap("Tags", "Tag", "Key");
  out.Entry("k", "v");
  out.BeginEntry("e");
  out.Integer("N", -1);
  out.End();
  out.End();
  out.BeginList("Failed", "F");
  out.FailedItem("a", {ErrorCodeOfReason("QUEUE_FULL_JOBS"), "m"});
  return std::move(out).Finish("id");
}

TEST(ResponseBody, IsJson) {
  EXPECT_EQ(SampleResult(Protocol::kJson),
            "{\"Urls\":[\"<\\\"&\\r\\n\\u0001\uFFFD\",\"[\"],"
            R"("Tags":{"k":"v","e":{"N":-1}},)"
            R"("Failed":[{"Id":"a","SenderFault":true,"Code":"OverLimit","Message":"m"}]})");
}

TEST(ResponseBody, IsXmlThatKeepsCarriageReturns) {
  EXPECT_EQ(SampleResult(Protocol::kQuery),
            R"(<?xml version="1.0"?>)"
            R"(<DoResponse xmlns="http://queue.amazonaws.com/doc/2012-11-05/"><DoResult>)"
            "<Url>&lt;&quot;&amp;&#xD;\n\uFFFD\uFFFD</Url><Url>[</Url>"
            "<Tag><Key>k</Key><Value>v</Value></Tag><Tag><Key>e</Key><Value><N>-1</N></Value></Tag>"
            "<F><Id>a</Id><SenderFault>true</SenderFault><Code>OverLimit</Code>"
            "<Message>m</Message></F></DoResult>"
            "<ResponseMetadata><RequestId>id</RequestId></ResponseMetadata></DoResponse>");
}

TEST(ResponseBody, HasOneTagForAnEmptyXmlResult) {
  ResponseWriter out(Protocol::kQuery, "Do");
  out.BeginList("Urls", "Url");
  EXPECT_NE(std::move(out).Finish("id").find("><DoResult/><ResponseMetadata>"), std::string::npos);
}

TEST(ResponseBody, NamesAnErrorAsItsProtocolDoes) {
  EXPECT_EQ(ErrorBody(Protocol::kJson, {ErrorCodeOfReason("QUEUE_NOT_FOUND"), "m"}, "id"),
            R"({"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"m"})");
  const std::string xml =
      ErrorBody(Protocol::kQuery, {ErrorCodeOfReason("OUTCOME_UNKNOWN"), "m"}, "id");
  EXPECT_NE(xml.find("<Type>Receiver</Type><Code>InternalFailure</Code>"), std::string::npos);
}

}  // namespace
}  // namespace holdfast::sqs
