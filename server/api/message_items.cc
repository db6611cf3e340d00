#include "server/api/message_items.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "rpc/message_scan.h"
#include "server/api/message_fault.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// The limits that the handlers enforce after parsing, in their words. They only improve the error:
// a list that is missing here is still bounded.
constexpr struct {
  const char* field;
  const char* elements;
  size_t count_max;
} kListLimits[] = {
    {"jobs", "items", kItemsPerCommandMax},    {"leases", "items", kItemsPerCommandMax},
    {"job_ids", "items", kItemsPerCommandMax}, {"queues", "names", kQueuesPerReserveMax},
    {"attributes", "pairs", kAttributesMax},   {"settlements", "settlements", 100},
    {"follow_ups", "items", kFollowUpsMax},    {"results", "items", kItemsPerCommandMax},
    {"labels", "pairs", kLabelsMax},           {"typed_attributes", "items", kAttributesMax},
};

}  // namespace

Violation CheckMessageItems(const google::protobuf::Descriptor& type, std::string_view encoded,
                            size_t items_max) {
  if (rpc::ScanMessage(type, encoded, items_max).verdict !=
      rpc::MessageScan::Verdict::kTooManyItems) {
    return nullptr;
  }
  std::string path;
  for (const rpc::ItemStep& step : rpc::FindExcessItem(type, encoded, items_max)) {
    absl::StrAppend(&path, path.empty() ? "" : ".", step.field->name());
    if (!step.field->is_repeated()) continue;
    for (const auto& limit : kListLimits) {
      if (step.field->name() != limit.field || step.count <= limit.count_max) continue;
      return MakeViolation(path, absl::StrCat("has ", step.count, " ", limit.elements,
                                              ", more than ", limit.count_max));
    }
    if (step.count > items_max) {
      return MakeViolation(path, absl::StrCat("has ", step.count, " items, more than ", items_max));
    }
    absl::StrAppend(&path, "[", step.index, "]");
  }
  return MakeViolation(kWholeMessage,
                       absl::StrCat("has more than ", items_max,
                                    " list elements, map pairs, nested messages and unknown "
                                    "fields together"));
}

}  // namespace holdfast
