// A row of the table of warnings. Include warning_table.h for the rows themselves.
//
// Thread-safety: constants, and functions without state.

#ifndef HOLDFAST_BASE_WARNINGS_WARNING_KIND_H_
#define HOLDFAST_BASE_WARNINGS_WARNING_KIND_H_

#include <span>
#include <string>
#include <string_view>

namespace holdfast {

// The request header that lists the codes to reject, separated by commas.
inline constexpr char kRejectWarningsHeader[] = "holdfast-reject-warnings";
// The same for the guards that the client accepts.
inline constexpr char kAcceptHeader[] = "holdfast-accept";

// table.toml describes the members. `text` is the effect and the remedy.
struct WarningKind {
  std::string_view code;
  std::string_view since;
  bool is_from_server = false;
  bool is_rejectable = false;
  bool is_guard = false;
  std::string_view text;

  // `detail`: whole sentences about the case at hand, or empty.
  std::string Message(std::string_view detail) const;
};

// All rows, in the table's order.
std::span<const WarningKind* const> AllWarningKinds();
// nullptr if this version does not know the code.
const WarningKind* FindWarningKind(std::string_view code);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_WARNINGS_WARNING_KIND_H_
