// The result of a batch action.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_

#include <string_view>

#include "server/frontend/sqs/wire/response_writer.h"

namespace holdfast::sqs {

// Each entry has an `id` and an optional `error`. `write_details` adds to a successful one.
template <class Entries, class WriteDetails>
void WriteBatchResult(const Entries& entries, std::string_view xml_name, ResponseWriter* out,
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
  out->BeginList("Failed", "BatchResultErrorEntry");
  for (const auto& entry : entries) {
    if (entry.error) out->FailedItem(entry.id, *entry.error);
  }
  out->End();
}

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_BATCH_RESULT_H_
