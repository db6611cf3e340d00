#include "server/cluster/moves/placement_catalog.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/cluster/placement/placement_codec.h"

namespace holdfast {
namespace {

std::string PlacementPieceKey(size_t piece) { return absl::StrCat(kPlacementSection, piece); }

absl::Status PlacementChangedMeanwhile() {
  return absl::AbortedError("the placement table was changed meanwhile. Try again");
}

absl::StatusOr<PlacementCatalog::Entry> JoinPlacementPieces(const std::vector<CatalogEntry>& pieces,
                                                            uint64_t stamp) {
  PlacementCatalog::Entry entry = {.pieces = pieces.size(), .stamp = stamp};
  if (pieces.empty()) return entry;
  entry.guard = pieces.front().version;
  std::string bytes;
  for (size_t i = 0; i < pieces.size(); ++i) {
    // In byte order, piece 10 comes before piece 2.
    const auto piece = std::ranges::find(pieces, PlacementPieceKey(i), &CatalogEntry::key);
    if (piece == pieces.end() || piece->version != entry.guard) return PlacementChangedMeanwhile();
    bytes += piece->value;
  }
  ASSIGN_OR_RETURN(entry.table, DecodePlacement(bytes));
  return entry;
}

// A table that the nodes cannot read would stop placement for good.
absl::Status CheckPlacementFits(std::string_view bytes) {
  if (bytes.size() > kCatalogWritesMax * kCatalogValueBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the placement table would have ", bytes.size(), " bytes, above 4 MiB"));
  }
  const absl::Status valid = DecodePlacement(bytes).status();
  if (valid.ok()) return valid;
  return absl::InternalError(absl::StrCat("refused to write a new table: ", valid.message()));
}

absl::Status StatusOfPlacementWrite(const ExecuteResult& result) {
  if (!result.status.ok() || result.outcome.code == OutcomeCode::kOk) return result.status;
  if (result.outcome.code == OutcomeCode::kRecordChanged) return PlacementChangedMeanwhile();
  if (result.outcome.code == OutcomeCode::kCatalogFull) {
    return absl::ResourceExhaustedError("the catalog has no room for the placement table");
  }
  return absl::InternalError(absl::StrCat("the catalog refused the placement table with outcome ",
                                          static_cast<int>(result.outcome.code)));
}

}  // namespace

void PlacementCatalog::ReadPage(std::vector<CatalogEntry> pieces, ReadDone done) const {
  CatalogQuery query = {.prefix = kPlacementSection, .limit = kCatalogWritesMax};
  if (!pieces.empty()) query.after = pieces.back().key;
  auto on_page = [this, pieces = std::move(pieces),
                  done = std::move(done)](CatalogResult result) mutable {
    if (!result.status.ok()) return std::move(done)(result.status);
    std::ranges::move(result.catalog, std::back_inserter(pieces));
    if (result.more && pieces.size() < kCatalogWritesMax) {
      return ReadPage(std::move(pieces), std::move(done));
    }
    std::move(done)(JoinPlacementPieces(pieces, result.catalog_stamp));
  };
  engine_->Ask(std::move(query),
               [loop = loop_, on_page = std::move(on_page)](CatalogResult result) mutable {
                 loop->Post([on_page = std::move(on_page), result = std::move(result)]() mutable {
                   on_page(std::move(result));
                 });
               });
}

void PlacementCatalog::Write(const Entry& read, const PlacementTable& table, WriteDone done) const {
  auto finish = [loop = loop_, done = std::move(done)](const absl::Status& status) mutable {
    loop->Post([done = std::move(done), status]() mutable { std::move(done)(status); });
  };
  const std::string bytes = EncodePlacement(table);
  if (const absl::Status fits = CheckPlacementFits(bytes); !fits.ok()) return finish(fits);
  const size_t pieces = (bytes.size() + kCatalogValueBytesMax - 1) / kCatalogValueBytesMax;
  std::vector<std::string> keys(std::max(pieces, read.pieces));
  PutCatalogCommand command;
  for (size_t i = 0; i < keys.size(); ++i) {
    keys[i] = PlacementPieceKey(i);
    CatalogWrite& write = command.writes.emplace_back();
    write.key = keys[i];
    if (i >= pieces) continue;
    write.value = std::string_view(bytes).substr(i * kCatalogValueBytesMax, kCatalogValueBytesMax);
  }
  if (!MutantIs(Mutant::kPlanFromStaleRows)) command.writes.front().version = read.guard;
  engine_->Execute(
      {.request = {}, .body = std::move(command)},
      [finish = std::move(finish)](const ExecuteResult& result) mutable {
        finish(StatusOfPlacementWrite(result));
      },
      kNoClient);
}

}  // namespace holdfast
