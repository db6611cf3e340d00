// The catalog's rows (PutCatalogCommand) whose keys begin with `prefix`, in byte order.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_CATALOG_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_CATALOG_QUERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct CatalogEntry {
  std::string key;
  uint64_t version = 0;
  std::string value;

  static void Fields(auto& io, auto& value) {
    auto& [key, version, text] = value;
    io(key, version, text);
  }
};
struct CatalogPart {
  std::vector<CatalogEntry> catalog;
  // Differs whenever the rows of the prefix's section differ (queue/tables/catalog.h). 0: it has
  // none.
  uint64_t catalog_stamp = 0;
};
using CatalogResult = ResultWith<QueryStatus, CatalogPart, PagePart>;

struct CatalogQuery {
  using Result = CatalogResult;
  std::string prefix = {};
  std::string after = {};  // exclusive
  uint32_t limit = 1000;   // [0, 1000]; 0: only the stamp
  bool stale = false;
  ShardId shard = {};  // each has its own catalog

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kHousekeeping, .route = shard, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [prefix, after, limit, stale, shard] = value;
    io(prefix, after, limit, stale);
    if (limit != 0) io.RequirePageLimit(limit);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const {
    return !result.more || limit == 0 || !result.catalog.empty();
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_CATALOG_QUERY_H_
