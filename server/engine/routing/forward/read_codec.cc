#include "server/engine/routing/forward/read_codec.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <optional>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/option_table.h"
#include "queue/model/sparse.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/outcome_codec.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/read_fields.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr uint8_t kReadVersion = 1;
// By the index in ReadRequest.
constexpr std::array<RequestKind, std::variant_size_v<ReadRequest>> kReadKinds = {
    RequestKind::kQuery, RequestKind::kProspect, RequestKind::kJobWait, RequestKind::kCancelWait};
// Far above the router's longest wait, and far below an overflow of a deadline.
constexpr uint64_t kReadDurationMicrosMax = uint64_t{1} << 50;

constexpr auto LastOnWire(JobState) { return JobState::kBuried; }
constexpr auto LastOnWire(BuriedReason) { return BuriedReason::kExpired; }
constexpr auto LastOnWire(DedupScope) { return DedupScope::kNaming; }
constexpr auto LastOnWire(Travel) { return Travel::kEnding; }
constexpr auto LastOnWire(SetOrder) { return SetOrder::kDescending; }
constexpr auto LastOnWire(FailureCause) { return FailureCause::kWorkerLost; }
constexpr auto LastOnWire(BatchState) { return BatchState::kFinished; }
constexpr auto LastOnWire(OutcomeCode) { return kLastOutcomeCode; }
constexpr auto LastOnWire(WaitNews::Kind) { return WaitNews::Kind::kAgain; }

template <class Value>
concept FixedList = requires(Value& value) {
  std::size(value);
};

class ReadFieldWriter {
 public:
  template <class... Values>
  void operator()(const Values&... values) {
    (Put(values), ...);
  }
  void Require(bool) {}
  void RequirePageLimit(uint32_t /*limit*/) {}
  // Two flags in the place of the first. The second is of a later level, and an older node rejects
  // it.
  void FlagPair(bool first, bool later) { Put((first ? 1 : 0) | (later ? 2 : 0)); }
  // Sets a member from what was read.
  void Assign(const auto& /*member*/, auto /*value*/) {}
  // Whether an optional last field follows.
  static bool Continues(bool has_field) { return has_field; }

  std::string Finish() && { return std::move(out_); }

 private:
  template <class Value>
  void Put(const Value& value) {
    if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
      PutVarint(&out_, static_cast<uint64_t>(value));
    } else if constexpr (FixedList<Value>) {
      for (const auto& item : value) Put(item);
    } else if constexpr (requires { Value::Fields(*this, value); }) {
      Value::Fields(*this, value);
    } else {
      read_fields::Fields(*this, value);
    }
  }
  template <class Tag, class Rep>
  void Put(StrongInt<Tag, Rep> value) {
    Put(value.value());
  }
  void Put(LogTime value) { field_codec::Put(&out_, value); }
  void Put(LogDuration value) { field_codec::Put(&out_, value); }
  void Put(absl::Duration value) { Put(absl::ToInt64Microseconds(value)); }
  void Put(const std::string& value) { PutBytes(&out_, value); }
  void Put(const PayloadRef& value) { PutBytes(&out_, value.bytes); }
  void Put(const QueueOptions& value) {
    const uint32_t fields = NonDefaultOptions(value, kAllQueueOptionFields);
    Put(fields);
    field_codec::PutOptions(&out_, value, fields);
  }
  template <class Item>
  void Put(const std::vector<Item>& items) {
    Put(items.size());
    for (const Item& item : items) Put(item);
  }
  template <class Value>
  void Put(const std::optional<Value>& value) {
    Put(value.has_value());
    if (value.has_value()) Put(*value);
  }
  template <class Value>
  void Put(const Sparse<Value>& value) {
    Put(!value.empty());
    if (!value.empty()) Put(*value);
  }
  void Put(const SharedPushRow& value) {
    Put(value != nullptr);
    if (value != nullptr) Put(*value);
  }
  void Put(const Query& query) {
    Put(query.index());
    std::visit([this](const auto& asked) { this->Put(asked); }, query);
  }

  std::string out_;
};

// After a failure it goes on with zeros, and the caller learns of it from Done.
class ReadFieldReader {
 public:
  // `owner` has the bytes, if they hold payloads.
  explicit ReadFieldReader(std::string_view bytes,
                           std::shared_ptr<const std::string> owner = nullptr)
      : in_(bytes), owner_(std::move(owner)) {}

  template <class... Values>
  void operator()(Values&... values) {
    (Get(values), ...);
  }
  void Require(bool holds) { ok_ = ok_ && holds; }
  void RequirePageLimit(uint32_t limit) { Require(limit >= 1 && limit <= kReadItemsMax); }
  void FlagPair(bool& first, bool& later) {
    const uint64_t both = Number(3);
    first = (both & 1) != 0;
    later = (both & 2) != 0;
  }
  void Assign(auto& member, auto value) { member = value; }
  bool Continues(bool /*has_field*/) const { return in_.remaining() > 0; }

  // Reads the alternative at `index`.
  template <size_t kFrom = 0, class Variant>
  void Alternative(size_t index, Variant& variant) {
    if constexpr (kFrom == std::variant_size_v<Variant>) {
      Require(false);
    } else if (index == kFrom) {
      Get(variant.template emplace<kFrom>());
    } else {
      Alternative<kFrom + 1>(index, variant);
    }
  }

  bool ok() const { return ok_; }
  bool Done() const { return ok_ && in_.Done(); }

 private:
  uint64_t Number(uint64_t max) {
    uint64_t number = 0;
    Require(in_.Varint(&number) && number <= max);
    return ok_ ? number : 0;
  }
  bool IsPresent() { return Number(1) == 1; }
  std::string_view Bytes() {
    std::string_view bytes;
    Require(in_.Bytes(&bytes));
    return bytes;
  }

  template <class Value>
  void Get(Value& value) {
    if constexpr (std::is_enum_v<Value>) {
      value = static_cast<Value>(Number(static_cast<uint64_t>(LastOnWire(value))));
    } else if constexpr (std::is_integral_v<Value>) {
      value = static_cast<Value>(Number(std::numeric_limits<Value>::max()));
    } else if constexpr (FixedList<Value>) {
      for (auto& item : value) Get(item);
    } else if constexpr (requires { Value::Fields(*this, value); }) {
      Value::Fields(*this, value);
    } else {
      read_fields::Fields(*this, value);
    }
  }
  template <class Tag, class Rep>
  void Get(StrongInt<Tag, Rep>& value) {
    value = StrongInt<Tag, Rep>(static_cast<Rep>(Number(std::numeric_limits<Rep>::max())));
  }
  void Get(LogTime& value) { Require(field_codec::Read(&in_, &value)); }
  void Get(LogDuration& value) { Require(field_codec::Read(&in_, &value)); }
  void Get(absl::Duration& value) { value = absl::Microseconds(Number(kReadDurationMicrosMax)); }
  void Get(std::string& value) { value = Bytes(); }
  void Get(PayloadRef& value) {
    value.bytes = Bytes();
    if (!value.bytes.empty()) value.owner = owner_;
  }
  void Get(QueueOptions& value) {
    const auto fields = static_cast<uint32_t>(Number(UINT32_MAX));
    Require(field_codec::ReadOptions(&in_, fields, &value));
  }
  // The list grows with the bytes that are read, whatever the count claims.
  template <class Item>
  void Get(std::vector<Item>& items) {
    for (uint64_t left = Number(kReadItemsMax); left > 0 && ok_; --left) Get(items.emplace_back());
  }
  template <class Value>
  void Get(std::optional<Value>& value) {
    if (IsPresent()) Get(value.emplace());
  }
  template <class Value>
  void Get(Sparse<Value>& value) {
    if (IsPresent()) Get(value.Mutable());
  }
  void Get(SharedPushRow& value) {
    if (!IsPresent()) return;
    auto row = std::make_shared<PushRow>();
    Get(*row);
    value = std::move(row);
  }
  void Get(Query& query) { Alternative(Number(SIZE_MAX), query); }

  ByteReader in_;
  const std::shared_ptr<const std::string> owner_;
  bool ok_ = true;
};

absl::Status MalformedReadReply() {
  return absl::UnknownError("another node's answer to a query is malformed");
}

template <class Body>
std::string EncodeReadReply(const Body& body) {
  ReadFieldWriter out;
  out(absl::StatusCode::kOk, body);
  return std::move(out).Finish();
}

absl::Status ReadReplyHead(ReadFieldReader& in) {
  uint8_t code = 0;
  std::string message;
  in(code);
  if (code != 0) in(message);
  if (code == 0 ? !in.ok() : !in.Done()) return MalformedReadReply();
  if (code > static_cast<uint8_t>(absl::StatusCode::kUnauthenticated)) return MalformedReadReply();
  return {static_cast<absl::StatusCode>(code), message};
}

template <class Body>
absl::StatusOr<Body> DecodeReadReply(ReadFieldReader in) {
  if (absl::Status status = ReadReplyHead(in); !status.ok()) return status;
  Body body;
  in(body);
  if (!in.Done()) return MalformedReadReply();
  return body;
}

template <class Io, class Result>
void FieldsOfQueryReply(Io& io, const Query& query, Result& result) {
  io(result);
  const auto own_parts = [&io, &result](const auto& asked) {
    if constexpr (requires { asked.OwnParts(io, result); }) asked.OwnParts(io, result);
  };
  std::visit(own_parts, query);
}

// Callers take the one item of a successful answer without looking, and go on after a full page.
bool HasShapeOfAnswer(const Query& query, const QueryResult& result) {
  const auto fits = [&result](const auto& asked) {
    if constexpr (requires { asked.Fits(result); }) return asked.Fits(result);
    return true;
  };
  return std::visit(fits, query);
}

}  // namespace

std::string EncodeReadRequest(const ReadRequest& request) {
  ReadFieldWriter out;
  out(kReadKinds[request.index()], kReadVersion);
  std::visit([&out](const auto& body) { out(body); }, request);
  return std::move(out).Finish();
}

absl::StatusOr<ReadRequest> DecodeReadRequest(std::string_view bytes) {
  ReadFieldReader in(bytes);
  uint8_t kind = 0;
  uint8_t version = 0;
  in(kind, version);
  in.Require(version == kReadVersion);
  const auto* const place =
      std::find(kReadKinds.begin(), kReadKinds.end(), static_cast<RequestKind>(kind));
  ReadRequest request;
  in.Alternative(static_cast<size_t>(place - kReadKinds.begin()), request);
  if (in.Done()) return request;
  return absl::InvalidArgumentError(
      absl::StrCat("a forwarded query of ", bytes.size(), " bytes is malformed or out of range"));
}

std::string EncodeReadFailure(const absl::Status& why) {
  CHECK(!why.ok());
  ReadFieldWriter out;
  out(why.code(), std::string(why.message()));
  return std::move(out).Finish();
}

std::string EncodeQueryReply(const Query& query, const QueryResult& result) {
  if (!result.status.ok()) return EncodeReadFailure(result.status);
  ReadFieldWriter out;
  out(absl::StatusCode::kOk);
  FieldsOfQueryReply(out, query, result);
  return std::move(out).Finish();
}

std::string EncodeProspectReply(const Prospect& prospect) { return EncodeReadReply(prospect); }

std::string EncodeWaitReply(const WaitReply& reply) { return EncodeReadReply(reply); }

absl::Status StatusOfReadReply(std::string_view bytes) {
  ReadFieldReader in(bytes);
  return ReadReplyHead(in);
}

QueryResult DecodeQueryReply(const Query& query, const std::shared_ptr<const std::string>& bytes) {
  ReadFieldReader in(*bytes, bytes);
  if (absl::Status status = ReadReplyHead(in); !status.ok()) return FailedQuery(status);
  QueryResult result;
  FieldsOfQueryReply(in, query, result);
  if (!in.Done() || !HasShapeOfAnswer(query, result)) return FailedQuery(MalformedReadReply());
  return result;
}

absl::StatusOr<Prospect> DecodeProspectReply(std::string_view bytes) {
  return DecodeReadReply<Prospect>(ReadFieldReader(bytes));
}

absl::StatusOr<WaitReply> DecodeWaitReply(std::string_view bytes) {
  return DecodeReadReply<WaitReply>(ReadFieldReader(bytes));
}

}  // namespace holdfast
