#include "server/frontend/sqs/wire/response_writer.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/frontend/sqs/wire/escapes.h"

namespace holdfast::sqs {
namespace {

void BeginXmlResponse(std::string_view action, std::string* out) {
  out->append(R"(<?xml version="1.0"?><)").append(action);
  out->append(R"(Response xmlns="http://queue.amazonaws.com/doc/2012-11-05/">)");
}

void EndXmlResponse(std::string_view action, std::string_view request_id, std::string* out) {
  out->append("<ResponseMetadata><RequestId>").append(request_id);
  out->append("</RequestId></ResponseMetadata></").append(action).append("Response>");
}

}  // namespace

ResponseWriter::ResponseWriter(Protocol protocol, std::string_view action, size_t expected_bytes)
    : is_json_(protocol == Protocol::kJson), action_(action) {
  constexpr size_t kUsualBytes = 512;
  out_.reserve(expected_bytes + kUsualBytes);
  if (is_json_) {
    out_.push_back('{');
  } else {
    BeginXmlResponse(action, &out_);
    out_.append("<").append(action).append("Result>");
  }
  empty_result_bytes_ = out_.size();
}

void ResponseWriter::Comma() {
  if (out_.back() != '{' && out_.back() != '[') out_.push_back(',');
}

void ResponseWriter::Open(std::string_view name) {
  if (is_json_) Comma();
  out_.push_back(is_json_ ? '"' : '<');
  out_.append(name).push_back(is_json_ ? '"' : '>');
  if (is_json_) out_.push_back(':');
}

void ResponseWriter::Close(std::string_view name) {
  if (!is_json_) out_.append("</").append(name).push_back('>');
}

void ResponseWriter::Value(std::string_view value) {
  if (is_json_) return AppendJsonString(value, &out_);
  AppendXmlText(value, &out_);
}

void ResponseWriter::Text(std::string_view name, std::string_view value) {
  Open(name);
  Value(value);
  Close(name);
}

void ResponseWriter::Binary(std::string_view name, std::string_view bytes) {
  Text(name, absl::Base64Escape({bytes.data(), bytes.size()}));
}

void ResponseWriter::Integer(std::string_view name, int64_t value) {
  Open(name);
  absl::StrAppend(&out_, value);
  Close(name);
}

void ResponseWriter::Flag(std::string_view name, bool value) {
  Open(name);
  out_.append(value ? "true" : "false");
  Close(name);
}

void ResponseWriter::BeginList(std::string_view json_name, std::string_view xml_name) {
  levels_.push_back(Level{Kind::kList, xml_name});
  if (!is_json_) return;
  Open(json_name);
  out_.push_back('[');
}

void ResponseWriter::BeginMap(std::string_view json_name, std::string_view xml_name,
                              std::string_view xml_key) {
  levels_.push_back(Level{Kind::kMap, xml_name, xml_key});
  if (!is_json_) return;
  Open(json_name);
  out_.push_back('{');
}

void ResponseWriter::Item(std::string_view value) {
  CHECK(!levels_.empty() && levels_.back().kind == Kind::kList);
  if (!is_json_) return Text(levels_.back().xml_name, value);
  Comma();
  Value(value);
}

void ResponseWriter::BeginItem() {
  CHECK(!levels_.empty() && levels_.back().kind == Kind::kList);
  levels_.push_back(Level{Kind::kItem, levels_.back().xml_name});
  if (!is_json_) return Open(levels_.back().xml_name);
  Comma();
  out_.push_back('{');
}

void ResponseWriter::FailedItem(std::string_view id, const Error& error) {
  const ErrorNames& names = NamesOf(error.code);
  BeginItem();
  Text("Id", id);
  Flag("SenderFault", names.is_senders_fault());
  Text("Code", names.query_code);
  Text("Message", error.message);
  End();
}

void ResponseWriter::OpenEntry(std::string_view key) {
  CHECK(!levels_.empty() && levels_.back().kind == Kind::kMap);
  if (is_json_) {
    Comma();
    Value(key);
    out_.push_back(':');
  } else {
    Open(levels_.back().xml_name);
    Text(levels_.back().xml_key, key);
    Open("Value");
  }
}

void ResponseWriter::Entry(std::string_view key, std::string_view value) {
  OpenEntry(key);
  Value(value);
  Close("Value");
  Close(levels_.back().xml_name);
}

void ResponseWriter::BeginEntry(std::string_view key) {
  OpenEntry(key);
  if (is_json_) out_.push_back('{');
  levels_.push_back(Level{Kind::kEntry, levels_.back().xml_name});
}

void ResponseWriter::End() {
  CHECK(!levels_.empty());
  const Level level = levels_.back();
  levels_.pop_back();
  if (is_json_) return out_.push_back(level.kind == Kind::kList ? ']' : '}');
  if (level.kind == Kind::kEntry) Close("Value");
  if (level.kind == Kind::kEntry || level.kind == Kind::kItem) Close(level.xml_name);
}

std::string ResponseWriter::Finish(std::string_view request_id) && {
  while (!levels_.empty()) End();
  if (is_json_) {
    out_.push_back('}');
    return std::move(out_);
  }
  if (out_.size() == empty_result_bytes_) {
    out_.back() = '/';
    out_.push_back('>');
  } else {
    out_.append("</").append(action_).append("Result>");
  }
  EndXmlResponse(action_, request_id, &out_);
  return std::move(out_);
}

std::string BodyWithoutResult(Protocol protocol, std::string_view action,
                              std::string_view request_id) {
  if (protocol == Protocol::kJson) return "{}";
  std::string out;
  BeginXmlResponse(action, &out);
  EndXmlResponse(action, request_id, &out);
  return out;
}

std::string ErrorBody(Protocol protocol, const Error& error, std::string_view request_id) {
  const ErrorNames& names = NamesOf(error.code);
  std::string out;
  if (protocol == Protocol::kJson) {
    out.append(R"({"__type":"com.amazonaws.sqs#)").append(names.json_type);
    out.append(R"(","message":)");
    AppendJsonString(error.message, &out);
    out.push_back('}');
    return out;
  }
  BeginXmlResponse("Error", &out);
  out.append("<Error><Type>").append(names.is_senders_fault() ? "Sender" : "Receiver");
  out.append("</Type><Code>").append(names.query_code).append("</Code><Message>");
  AppendXmlText(error.message, &out);
  out.append("</Message><Detail/></Error><RequestId>").append(request_id);
  out.append("</RequestId></ErrorResponse>");
  return out;
}

}  // namespace holdfast::sqs
