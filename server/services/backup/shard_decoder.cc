#include "server/services/backup/shard_decoder.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_codec.h"
#include "server/services/backup/backup_format.h"

namespace holdfast {

absl::Status ShardDecoder::Add(std::string_view bytes) {
  CHECK(!complete_);
  ASSIGN_OR_RETURN(const SnapshotChunk chunk, DecodeChunk(bytes));
  if (chunk.id != backup_id_) return absl::DataLossError("this part is from another backup");
  if (chunk.shard != shard_ || chunk.number != cursor_.chunk || chunk.chain != cursor_.chain) {
    return absl::DataLossError(
        absl::StrCat("this is not chunk ", cursor_.chunk, " of shard ", shard_.value()));
  }
  if (chunk.descriptor.has_value()) RETURN_IF_ERROR(Begin(*chunk.descriptor));
  for (const SnapshotPiece& piece : chunk.pieces) RETURN_IF_ERROR(AddPiece(piece));
  ++cursor_.chunk;
  cursor_.chain = ChainAfter(bytes);
  summary_.set_bytes(summary_.bytes() + kBackupFrameHeadBytes + bytes.size());
  return chunk.last ? End(chunk) : absl::OkStatus();
}

absl::Status ShardDecoder::Begin(const ShardSnapshotDescriptor& descriptor) {
  RETURN_IF_ERROR(CheckLayoutRow(EncodeLayoutRow(descriptor.layout_version)));
  if (descriptor.index == LogIndex()) return absl::DataLossError("the shard has no log position");
  summary_.set_index(descriptor.index.value());
  summary_.set_term(descriptor.term.value());
  return visitor_->BeginShard(descriptor);
}

absl::Status ShardDecoder::AddPiece(const SnapshotPiece& piece) {
  if (const absl::Status status = Advance(piece, shard_, &cursor_); !status.ok()) {
    return absl::DataLossError(status.message());
  }
  if (piece.bytes.size() == piece.value_size)
    return audit_.Add(piece.table, piece.key, piece.bytes);
  cut_value_.append(piece.bytes);
  if (!piece.ends_row()) return absl::OkStatus();
  return audit_.Add(piece.table, piece.key, std::exchange(cut_value_, {}));
}

absl::Status ShardDecoder::End(const SnapshotChunk& last) {
  if (cursor_.value_offset != 0 || cursor_.rows != last.rows || cursor_.bytes != last.bytes) {
    return absl::DataLossError("the shard's rows do not match its totals");
  }
  RETURN_IF_ERROR(audit_.Finish(&summary_));
  summary_.set_chain(cursor_.chain);
  complete_ = true;
  return visitor_->EndShard();
}

}  // namespace holdfast
