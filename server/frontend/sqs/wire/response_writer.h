// Writes the body of a response as JSON or as XML, from the same calls:
//
//   out.BeginList("Messages", "Message");       "Messages":[
//   out.BeginItem();                            {               <Message>
//   out.Text("Body", "a");                      "Body":"a",     <Body>a</Body>
//   out.BeginMap("Attributes", "Attribute");    "Attributes":{
//   out.Entry("k", "v");                        "k":"v"         <Attribute><Name>k</Name>...
//   out.End(); out.End(); out.End();            }}]             </Message>
//
// Names must be constants. Values and the keys of maps may be any bytes: U+FFFD replaces those that
// the protocol cannot carry.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_RESPONSE_WRITER_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_RESPONSE_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "server/frontend/sqs/wire/errors.h"
#include "server/frontend/sqs/wire/protocol.h"

namespace holdfast::sqs {

class ResponseWriter {
 public:
  // `expected_bytes`: of large values, to save allocations.
  ResponseWriter(Protocol protocol, std::string_view action, size_t expected_bytes = 0);

  // The members of the result, of an item, or of an entry.
  void Text(std::string_view name, std::string_view value);
  void Binary(std::string_view name, std::string_view bytes);
  void Integer(std::string_view name, int64_t value);
  void Flag(std::string_view name, bool value);
  // JSON shows these even if they stay empty.
  void BeginList(std::string_view json_name, std::string_view xml_name);
  void BeginMap(std::string_view json_name, std::string_view xml_name,
                std::string_view xml_key = "Name");

  // In a list: a text, a structure, or the failed entry of a batch.
  void Item(std::string_view value);
  void BeginItem();
  void FailedItem(std::string_view id, const Error& error);
  // In a map: a text, or a structure.
  void Entry(std::string_view key, std::string_view value);
  void BeginEntry(std::string_view key);

  // Ends the innermost list, map, item or entry.
  void End();
  // Ends everything that is open, and returns the body.
  std::string Finish(std::string_view request_id) &&;

 private:
  enum class Kind : uint8_t { kList, kMap, kItem, kEntry };
  struct Level {
    Kind kind = Kind::kList;
    std::string_view xml_name = {};
    std::string_view xml_key = {};
  };

  void Comma();
  void Open(std::string_view name);
  void Close(std::string_view name);
  void Value(std::string_view value);
  void OpenEntry(std::string_view key);

  bool is_json_;
  std::string_view action_;
  std::string out_;
  size_t empty_result_bytes_ = 0;  // of out_, before the first member
  absl::InlinedVector<Level, 4> levels_;
};

// The body for an action that has no result, such as DeleteMessage.
std::string BodyWithoutResult(Protocol protocol, std::string_view action,
                              std::string_view request_id);
std::string ErrorBody(Protocol protocol, const Error& error, std::string_view request_id);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_RESPONSE_WRITER_H_
