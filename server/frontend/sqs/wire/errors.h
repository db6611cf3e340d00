// The errors of SQS's API: their names in both protocols, and their HTTP statuses.
//
// Thread-safety: values and constants.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ERRORS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ERRORS_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::sqs {

enum class ErrorCode : uint8_t {
  kQueueDoesNotExist,
  kQueueNameExists,
  kInvalidParameterValue,
  kMissingParameter,
  kInvalidAttributeName,
  kInvalidAttributeValue,
  kInvalidMessageContents,
  kEmptyBatchRequest,
  kTooManyEntriesInBatchRequest,
  kBatchEntryIdsNotDistinct,
  kInvalidBatchEntryId,
  kBatchRequestTooLong,
  kUnsupportedOperation,
  kReceiptHandleIsInvalid,
  kResourceNotFound,
  kOverLimit,
  kRequestThrottled,
  kInvalidAction,
  kMissingAction,
  kIncompleteSignature,
  kRequestExpired,
  kMissingAuthenticationToken,
  kInvalidClientTokenId,
  kSignatureDoesNotMatch,
  kAccessDenied,
  kServiceUnavailable,
  kInternalFailure,
};

struct Error {
  ErrorCode code = ErrorCode::kInternalFailure;
  std::string message = {};  // any bytes
};

struct ErrorNames {
  std::string_view json_type;
  std::string_view query_code;  // JSON has it too, in a header and in the entries of a batch
  int status = 400;

  bool is_senders_fault() const { return status < 500; }
};

const ErrorNames& NamesOf(ErrorCode code);

// The error for a reason of server/api/outcome_table.h, such as "QUEUE_NOT_FOUND".
ErrorCode ErrorCodeOfReason(std::string_view reason);

// "The request must contain the parameter NAME."
Error MissingParameter(std::string_view name);
// "Value VALUE for parameter NAME is invalid. Reason: REASON." It shortens a long value.
Error InvalidParameter(std::string_view name, std::string_view value, std::string_view reason);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ERRORS_H_
