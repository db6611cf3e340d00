#include "base/warnings/warning_kind.h"

#include "base/warnings/warning_table.h"

namespace holdfast {

std::string WarningKind::Message(std::string_view detail) const {
  return std::string(detail).append(detail.empty() ? "" : " ").append(text);
}

std::span<const WarningKind* const> AllWarningKinds() { return kWarningTable; }

const WarningKind* FindWarningKind(std::string_view code) {
  for (const WarningKind* kind : kWarningTable) {
    if (kind->code == code) return kind;
  }
  return nullptr;
}

}  // namespace holdfast
