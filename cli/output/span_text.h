// A duration of a message as the command line prints it, such as "1m30s".
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_OUTPUT_SPAN_TEXT_H_
#define HOLDFAST_CLI_OUTPUT_SPAN_TEXT_H_

#include <string>

#include "absl/time/time.h"
#include "client/duration.h"
#include "google/protobuf/duration.pb.h"

namespace holdfast {

inline std::string SpanText(const google::protobuf::Duration& span) {
  return absl::FormatDuration(FromProto(span));
}

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_SPAN_TEXT_H_
