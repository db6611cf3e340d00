// The methods whose calls are overlapped with copies (overlapped_call.h), by their requests.
//
// Each has a request id. Touch has none, and a late copy could overwrite newer progress. The server
// ignores the id of a SettlePending that renews.

#ifndef HOLDFAST_CLIENT_OVERLAP_PATHS_H_
#define HOLDFAST_CLIENT_OVERLAP_PATHS_H_

#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

inline const char* OverlapPathOf(const v1::EnqueueRequest&) {
  return "/holdfast.v1.Holdfast/Enqueue";
}
inline const char* OverlapPathOf(const v1::EnqueuePendingRequest&) {
  return "/holdfast.v1.Holdfast/EnqueuePending";
}
inline const char* OverlapPathOf(const v1::DeleteRequest&) {
  return "/holdfast.v1.Holdfast/Delete";
}
inline const char* OverlapPathOf(const v1::ReleaseRequest&) {
  return "/holdfast.v1.Holdfast/Release";
}
inline const char* OverlapPathOf(const v1::BuryRequest&) { return "/holdfast.v1.Holdfast/Bury"; }
inline const char* OverlapPathOf(const v1::CompleteRequest&) {
  return "/holdfast.v1.Holdfast/Complete";
}

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_OVERLAP_PATHS_H_
