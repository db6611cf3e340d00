#include "server/frontend/sqs/wire/errors.h"

#include <cstddef>
#include <iterator>
#include <utility>

#include "base/printable.h"

namespace holdfast::sqs {
namespace {

// By ErrorCode's numbers.
constexpr ErrorNames kErrorNames[] = {
    {"QueueDoesNotExist", "AWS.SimpleQueueService.NonExistentQueue"},
    {"QueueNameExists", "QueueAlreadyExists"},
    {"InvalidParameterValueException", "InvalidParameterValue"},
    {"MissingRequiredParameterException", "MissingParameter"},
    {"InvalidAttributeName", "InvalidAttributeName"},
    {"InvalidAttributeValue", "InvalidAttributeValue"},
    {"InvalidMessageContents", "InvalidMessageContents"},
    {"EmptyBatchRequest", "AWS.SimpleQueueService.EmptyBatchRequest"},
    {"TooManyEntriesInBatchRequest", "AWS.SimpleQueueService.TooManyEntriesInBatchRequest"},
    {"BatchEntryIdsNotDistinct", "AWS.SimpleQueueService.BatchEntryIdsNotDistinct"},
    {"InvalidBatchEntryId", "AWS.SimpleQueueService.InvalidBatchEntryId"},
    {"BatchRequestTooLong", "AWS.SimpleQueueService.BatchRequestTooLong"},
    {"UnsupportedOperation", "AWS.SimpleQueueService.UnsupportedOperation"},
    {"ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid", 404},
    {"ResourceNotFoundException", "ResourceNotFoundException", 404},
    {"OverLimit", "OverLimit", 403},
    {"RequestThrottled", "RequestThrottled", 403},
    {"InvalidAction", "InvalidAction"},
    {"MissingAction", "MissingAction"},
    {"IncompleteSignature", "IncompleteSignature"},
    {"RequestExpired", "RequestExpired"},
    {"MissingAuthenticationToken", "MissingAuthenticationToken", 403},
    {"InvalidClientTokenId", "InvalidClientTokenId", 403},
    {"SignatureDoesNotMatch", "SignatureDoesNotMatch", 403},
    {"AccessDenied", "AccessDenied", 403},
    {"ServiceUnavailable", "ServiceUnavailable", 503},
    {"InternalFailure", "InternalFailure", 500},
};
static_assert(std::size(kErrorNames) == static_cast<size_t>(ErrorCode::kInternalFailure) + 1);

constexpr std::pair<std::string_view, ErrorCode> kErrorsOfReasons[] = {
    {"QUEUE_NOT_FOUND", ErrorCode::kQueueDoesNotExist},
    {"INVALID_FIELD", ErrorCode::kInvalidParameterValue},
    {"JOB_NOT_FOUND", ErrorCode::kInvalidParameterValue},
    {"LEASE_INVALID", ErrorCode::kInvalidParameterValue},
    {"JOB_RESERVED", ErrorCode::kInvalidParameterValue},
    {"TASK_RUNNING", ErrorCode::kInvalidParameterValue},
    {"TASK_NOT_FOUND", ErrorCode::kResourceNotFound},
    {"FEATURE_LEVEL_TOO_LOW", ErrorCode::kUnsupportedOperation},
    {"QUEUE_FULL_JOBS", ErrorCode::kOverLimit},
    {"QUEUE_FULL_BYTES", ErrorCode::kOverLimit},
    {"RESERVED_LIMIT", ErrorCode::kOverLimit},
    {"TOO_MANY_QUEUES", ErrorCode::kOverLimit},
    {"TOO_MANY_TASKS", ErrorCode::kOverLimit},
    {"CATALOG_FULL", ErrorCode::kOverLimit},
    {"OUTBOX_FULL", ErrorCode::kOverLimit},
    {"IDENTITY_LIMIT", ErrorCode::kRequestThrottled},
    {"NOT_AUTHENTICATED", ErrorCode::kInvalidClientTokenId},
    {"NOT_PERMITTED", ErrorCode::kAccessDenied},
    {"NODE_UNAVAILABLE", ErrorCode::kServiceUnavailable},
    {"OVERLOADED", ErrorCode::kServiceUnavailable},
    {"DISK_FULL", ErrorCode::kServiceUnavailable},
    {"REQUEST_TABLE_FULL", ErrorCode::kServiceUnavailable},
    {"SESSION_TABLE_FULL", ErrorCode::kServiceUnavailable},
    {"SESSION_EXPIRED", ErrorCode::kServiceUnavailable},
    {"QUEUE_CHANGED", ErrorCode::kServiceUnavailable},
    {"CLUSTER_CHANGED", ErrorCode::kServiceUnavailable},
};

std::string StartOfParameter(std::string_view text) {
  constexpr size_t kShownBytesMax = 256;
  return Printable(text.substr(0, kShownBytesMax)) + (text.size() > kShownBytesMax ? "..." : "");
}

}  // namespace

const ErrorNames& NamesOf(ErrorCode code) { return kErrorNames[static_cast<size_t>(code)]; }

ErrorCode ErrorCodeOfReason(std::string_view reason) {
  for (const auto& [known, code] : kErrorsOfReasons) {
    if (known == reason) return code;
  }
  return ErrorCode::kInternalFailure;
}

Error MissingParameter(std::string_view name) {
  return {ErrorCode::kMissingParameter,
          "The request must contain the parameter " + StartOfParameter(name) + "."};
}

Error InvalidParameter(std::string_view name, std::string_view value, std::string_view reason) {
  return {ErrorCode::kInvalidParameterValue,
          "Value " + StartOfParameter(value) + " for parameter " + StartOfParameter(name) +
              " is invalid. Reason: " + std::string(reason) + "."};
}

}  // namespace holdfast::sqs
