// How a data directory shows that a restore into it has not finished.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_

namespace holdfast {

// A folder in the data directory. It exists from before the first restored file until identity.json
// is in place.
inline constexpr char kRestoringFolder[] = "restoring";

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_RESTORING_H_
