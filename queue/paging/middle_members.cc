#include "queue/paging/middle_members.h"

#include <algorithm>
#include <cstddef>

namespace holdfast {

SetKey EndOfHotMembers(const SetRef& ref, const PagedSet& set, SetKey from,
                       const Windows& windows) {
  if (set.complete()) return SetKey::Max();
  return windows.stretch().EndFrom(ref, std::max(from, set.window_end()));
}

void NeedMembersFrom(const SetRef& ref, const PagedSet& set, SetKey from, size_t wanted,
                     const Windows& windows, Needs* needs) {
  const SetKey end = EndOfHotMembers(ref, set, from, windows);
  if (end == SetKey::Max()) return;
  for (auto it = set.tree().lower_bound(from); it != set.tree().end() && *it < end; ++it) {
    if (--wanted == 0) return;
  }
  if (end == set.window_end()) return windows.NeedFirst(ref, set, set.prefix() + wanted, needs);
  needs->scans.push_back({.set = ref, .from = end, .limit = wanted});
}

}  // namespace holdfast
