// Finds the name that a user meant to type, for "did you mean".

#ifndef HOLDFAST_BASE_CLOSEST_NAME_H_
#define HOLDFAST_BASE_CLOSEST_NAME_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

// Returns the one of `names` that is closest to `typed`, or nothing if none is close.
//
// A name is close if few edits lead to it: one for up to five typed bytes, and two for more. An
// edit adds, removes or replaces a byte, or swaps two neighbours. Case does not count. Failing
// that, a name is close if it begins with `typed`, which must have three bytes or more. The first
// of equally close names wins. Text of more than 256 bytes is close to nothing.
std::optional<std::string> ClosestName(std::string_view typed,
                                       const std::vector<std::string>& names);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_CLOSEST_NAME_H_
