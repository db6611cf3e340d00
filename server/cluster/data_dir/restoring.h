// How a data directory shows that a restore or the recovery of a shard has not finished.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_

namespace holdfast {

// A folder in the data directory. It exists from before the first restored file until identity.json
// is in place.
inline constexpr char kRestoringFolder[] = "restoring";

// Scratch files of the recovery of a shard. Nothing needs them once that process has ended.
inline constexpr char kRecoveringFolder[] = "recovering";

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_
