#include "server/engine/queries/catalog_query.h"

#include <cstddef>

#include "queue/machine.h"
#include "queue/tables/catalog.h"
#include "server/engine/queries/query_table.h"

namespace holdfast {

void CatalogQuery::Read(const Machine& machine, QueryResult* result) const {
  result->catalog_stamp = machine.catalog().StampOf(prefix);
  const Catalog::Rows& rows = machine.catalog().rows();
  auto row = after < prefix ? rows.lower_bound(prefix) : rows.upper_bound(after);
  for (size_t bytes = 0; row != rows.end() && row->first.starts_with(prefix); ++row) {
    result->more = result->catalog.size() >= limit || bytes >= kRowPageBytesMax;
    if (result->more) break;
    result->catalog.push_back({row->first, row->second.version, row->second.value});
    bytes += row->second.value.size();
  }
}

}  // namespace holdfast
