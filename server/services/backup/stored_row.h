// Reads one of a shard's small rows from the state store.
//
// Thread-safety: a function without state; blocks on the disk.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_STORED_ROW_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_STORED_ROW_H_

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "storage/state_store.h"

namespace holdfast {

// Row() if there is none. Errors: DATA_LOSS; those of the store. REQUIRES: `key` is that of a Row.
template <class Row>
absl::StatusOr<Row> StoredRow(const StateSnapshot& rows, ShardId shard, const SmallRowKey& key) {
  ASSIGN_OR_RETURN(const std::optional<std::string> value,
                   rows.Get(Table::kMeta, SmallRowKeyBytes(shard, key)));
  if (!value.has_value()) return Row();
  ASSIGN_OR_RETURN(SmallRow row, DecodeSmallRow(key, *value));
  return std::get<Row>(std::move(row));
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_STORED_ROW_H_
