#include "server/services/jobs/settlement_faults.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>

#include <string>
#include <utility>

#include "server/api/message_fault.h"

namespace holdfast {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::ArrayInputStream;
using google::protobuf::io::CodedInputStream;
using google::protobuf::io::CodedOutputStream;
using google::protobuf::io::StringOutputStream;

constexpr uint32_t kSettlementTag = WireFormatLite::MakeTag(
    v1::WorkRequest::kSettlementsFieldNumber, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);

// As for the unary call: the path in the action's request.
FieldError FaultOf(const std::string& settlement) {
  ArrayInputStream bytes(settlement.data(), static_cast<int>(settlement.size()));
  FieldError fault = FindFault(*v1::Settlement::descriptor(), &bytes);
  fault.field = fault.field.substr(fault.field.find('.') + 1);
  return fault;
}

void ParseSettlement(const std::string& bytes, v1::WorkRequest* out, SettlementFaults* faults) {
  const int index = out->settlements_size();
  v1::Settlement* const settlement = out->add_settlements();
  if (settlement->ParseFromString(bytes)) return;
  faults->emplace(index, FaultOf(bytes));
  settlement->Clear();
  ArrayInputStream stream(bytes.data(), static_cast<int>(bytes.size()));
  settlement->set_sequence(FindNumber(v1::Settlement::kSequenceFieldNumber, &stream));
}

}  // namespace

bool ParseWithoutFaults(google::protobuf::io::ZeroCopyInputStream* bytes, int settlements_max,
                        v1::WorkRequest* out, SettlementFaults* faults) {
  out->Clear();
  CodedInputStream input(bytes);
  std::string rest;
  {
    StringOutputStream rest_stream(&rest);
    CodedOutputStream rest_output(&rest_stream);
    while (const uint32_t tag = input.ReadTag()) {
      if (tag != kSettlementTag) {
        if (!WireFormatLite::SkipField(&input, tag, &rest_output)) return false;
        continue;
      }
      int length = 0;
      std::string settlement;
      if (!input.ReadVarintSizeAsInt(&length) || !input.ReadString(&settlement, length)) {
        return false;
      }
      ParseSettlement(settlement, out, faults);
      if (out->settlements_size() > settlements_max) return true;
    }
  }
  return input.ConsumedEntireMessage() && out->MergeFromString(rest);
}

}  // namespace holdfast
