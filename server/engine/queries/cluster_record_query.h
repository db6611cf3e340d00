// The cluster's record (PutClusterRecordCommand).

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_CLUSTER_RECORD_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_CLUSTER_RECORD_QUERY_H_

#include "base/types.h"
#include "queue/model/records.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct ClusterRecordPart {
  ClusterRecordRow cluster_record;
};
using ClusterRecordResult = ResultWith<QueryStatus, ClusterRecordPart>;

struct ClusterRecordQuery {
  using Result = ClusterRecordResult;
  bool stale = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kHousekeeping, .route = ShardId(0), .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [stale] = value;
    io(stale);
  }
  void Read(const auto& machine, auto* result) const {
    result->cluster_record = machine.cluster_record();
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_CLUSTER_RECORD_QUERY_H_
