// The result of a batch action.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "server/frontend/sqs/wire/response_writer.h"

namespace holdfast::sqs {

// What JSON shows of `Failed` if every entry has succeeded.
enum class IfNoneFailed : uint8_t { kEmptyList, kNoList };

// Each entry has an `id` and an optional `error`. `write_details` adds to a successful one.
template <class Entries, class WriteDetails>
void WriteBatchResult(const Entries& entries, std::string_view xml_name,
                      IfNoneFailed if_none_failed, ResponseWriter* out,
                      WriteDetails write_details) {
  out->BeginList("Successful", xml_name);
  for (const auto& entry : entries) {
    if (entry.error) continue;
    out->BeginItem();
    out->Text("Id", entry.id);
    write_details(entry);
    out->End();
  }
  out->End();
  const auto has_failed = [](const auto& entry) { return entry.error.has_value(); };
  if (if_none_failed == IfNoneFailed::kNoList &&
      std::none_of(entries.begin(), entries.end(), has_failed)) {
    return;
  }
  out->BeginList("Failed", "BatchResultErrorEntry");
  for (const auto& entry : entries) {
    if (entry.error) out->FailedItem(entry.id, *entry.error);
  }
  out->End();
}

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_
