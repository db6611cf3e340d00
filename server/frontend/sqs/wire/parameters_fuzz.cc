// Reads the input as JSON and as a form, uses each field in every shape, and writes the input back.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/escapes.h"
#include "base/utf8.h"
#include "server/frontend/sqs/wire/escapes.h"
#include "server/frontend/sqs/wire/parameters.h"
#include "server/frontend/sqs/wire/response_writer.h"

namespace holdfast::sqs {
namespace {

void Visit(const Field& field, int depth) {
  if (!field.is_present() || depth == 0) return;
  const size_t text_bytes = field.RequiredText().size();
  CHECK_LE(field.Binary().value_or("").size(), text_bytes);
  CHECK_LE(field.Integer(0, 10).value_or(0), int64_t{10});
  for (const Field& item : field.Items()) Visit(item, depth - 1);
  for (const Field& member : field.Members()) Visit(member, depth - 1);
  for (const char* key :
       {"Entries", "Attributes", "AttributeNames", "MessageAttributes", "BinaryValue", "Tags"}) {
    Visit(field[key], depth - 1);
  }
}

void FuzzReading(std::string_view bytes) {
  for (const auto read : {&Parameters::ReadJson, &Parameters::ReadForm}) {
    Parameters parameters;
    (parameters.*read)(bytes);
    Visit(parameters.root(), 6);
  }
}

void FuzzWriting(std::string_view bytes) {
  ResponseWriter out(Protocol::kJson, "Action");
  out.Text("Text", bytes);
  out.Binary("Binary", bytes);
  const std::string json = std::move(out).Finish("id");
  Parameters back;
  back.ReadJson(json);
  CHECK((back.root()["Text"].Text() == bytes) == IsUtf8(bytes));
  CHECK(back.root()["Binary"].Binary() == bytes);
  CHECK(!back.TakeError());

  std::string xml;
  AppendXmlText(bytes, &xml);
  CHECK(IsUtf8(xml) && xml.find_first_of("<>\r") == std::string::npos);
  std::string form;
  AppendPercentEncoded(bytes, &form);
  CHECK(FormDecoded(form) == bytes);
}

}  // namespace
}  // namespace holdfast::sqs

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  holdfast::sqs::FuzzReading(bytes);
  holdfast::sqs::FuzzWriting(bytes);
  return 0;
}
