// Reads and writes the placement table in shard 0's catalog.
//
// The table lies in pieces that one command writes. Every write changes the first piece, so that
// piece's version guards them all.
//
// Bounds: kCatalogWritesMax pieces, which is 4 MiB.
// Thread-safety: loop-bound. Callbacks run on the loop, and never within the call.
// Ownership: it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_CATALOG_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_CATALOG_H_

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/engine.h"

namespace holdfast {

class PlacementCatalog {
 public:
  struct Entry {
    PlacementTable table = {};  // of version 0 if the catalog has none
    uint64_t guard = 0;         // the first piece's version
    size_t pieces = 0;
    uint64_t stamp = 0;  // CatalogResult::catalog_stamp
  };
  using ReadDone = absl::AnyInvocable<void(absl::StatusOr<Entry>) &&>;
  using WriteDone = absl::AnyInvocable<void(const absl::Status&) &&>;

  PlacementCatalog(Executor* loop, Engine* engine) : loop_(loop), engine_(engine) {}

  // Linearizable. Errors: of the engine and of DecodePlacement; ABORTED if the table changed
  // between two pages.
  void Read(ReadDone done) const { ReadPage({}, std::move(done)); }
  // Errors: ABORTED if the catalog no longer has `read`; RESOURCE_EXHAUSTED if the table is too
  // large; INTERNAL if it breaks an invariant; those of the engine.
  void Write(const Entry& read, const PlacementTable& table, WriteDone done) const;

 private:
  void ReadPage(std::vector<CatalogEntry> pieces, ReadDone done) const;

  Executor* const loop_;
  Engine* const engine_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_CATALOG_H_
