// A command's *switch*: the one flag of kLevelOfSwitches that some kinds of command have. It is
// encoded in the command's tail, so the layouts of the bodies stay as they are (FORMAT.md).
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_SWITCH_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_SWITCH_H_

#include <type_traits>
#include <variant>

#include "queue/model/command.h"

namespace holdfast {

// A pointer to the body's switch, or a std::nullptr_t if its kind has none.
template <class Body>
auto SwitchIn([[maybe_unused]] Body& body) {
  if constexpr (requires { body.accepts_lapsed; }) {
    return &body.accepts_lapsed;
  } else if constexpr (requires { body.defers_letters; }) {
    return &body.defers_letters;
  } else if constexpr (requires { body.backs_off; }) {
    return &body.backs_off;
  } else if constexpr (requires { body.is_exhausted; }) {
    return &body.is_exhausted;
  } else if constexpr (requires { body.skips_doubles; }) {
    return &body.skips_doubles;
  } else if constexpr (requires { body.ends_only_holds; }) {
    return &body.ends_only_holds;
  } else if constexpr (requires { body.awaits_leases; }) {
    return &body.awaits_leases;
  } else if constexpr (requires { body.extends_ttl; }) {
    return &body.extends_ttl;
  } else if constexpr (requires { body.keeps_order; }) {
    return &body.keeps_order;
  } else if constexpr (requires { body.rejects_missing; }) {
    return &body.rejects_missing;
  } else {
    return nullptr;
  }
}

// nullptr if this kind of command has none. AnyBody: CommandBody, which may be const.
template <class AnyBody>
auto* SwitchOf(AnyBody& any) {
  using Flag = std::conditional_t<std::is_const_v<AnyBody>, const bool, bool>;
  return std::visit([](auto& body) -> Flag* { return SwitchIn(body); }, any);
}

inline bool IsSwitchedOn(const CommandBody& body) {
  const bool* const flag = SwitchOf(body);
  return flag != nullptr && *flag;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_SWITCH_H_
