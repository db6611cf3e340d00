// Reads many stored rows whose keys end with an id, by lookups or by one scan.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_ROWS_BY_ID_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_ROWS_BY_ID_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "storage/state_store.h"

namespace holdfast {

// Gets a place in the list of ids, and that row; nullopt if there is none.
using RowFound = absl::FunctionRef<void(size_t, std::optional<std::string_view>)>;

// The store is asked in order of ids, which is cheapest, whatever their order here.
// REQUIRES: keys sort as their ids do.
absl::Status ReadRowsById(const StateSnapshot& snapshot, Table table,
                          absl::Span<const uint64_t> ids,
                          absl::FunctionRef<std::string(uint64_t)> key_of, Reach reach,
                          RowFound found);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_ROWS_BY_ID_H_
