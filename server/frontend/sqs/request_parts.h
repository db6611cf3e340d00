// Parts that the requests of several actions have.
//
// Thread-safety: functions without state. Ownership: results point into the parameters.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_REQUEST_PARTS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_REQUEST_PARTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/frontend/sqs/wire/errors.h"
#include "server/frontend/sqs/wire/parameters.h"

namespace holdfast::sqs {

inline constexpr size_t kBatchEntriesMax = 10;

// A single action is served as a batch of one, whose entry is the request itself.
enum class Arity : uint8_t { kSingle, kBatch };

// Reads the entries of a batch, and checks their number and their ids.
std::optional<Error> ReadBatchEntries(Parameters* parameters, const char* action,
                                      Field::List* entries);
inline std::string_view EntryIdOf(const Field& entry) { return entry["Id"].Text().value_or(""); }

// An optional number from 0 to `max`. `rule` is the reason in the error.
std::optional<Error> ReadSeconds(const Field& field, int64_t max, std::string_view rule,
                                 std::optional<int64_t>* seconds);
// An optional id for which IsFifoId holds.
std::optional<Error> ReadFifoId(const Field& field, std::string_view* id);

// In both, an absent value is empty.
std::vector<std::string_view> TextListOf(const Field& list);
std::vector<std::pair<std::string_view, std::string_view>> TextMapOf(const Field& map);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_REQUEST_PARTS_H_
