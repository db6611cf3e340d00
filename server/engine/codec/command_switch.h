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

// nullptr if this kind of command has none. AnyBody: CommandBody, which may be const.
template <class AnyBody>
auto* SwitchOf(AnyBody& any) {
  using Flag = std::conditional_t<std::is_const_v<AnyBody>, const bool, bool>;
  const auto find = [](auto& body) -> Flag* {
    if constexpr (requires { body.accepts_lapsed; }) return &body.accepts_lapsed;
    if constexpr (requires { body.backs_off; }) return &body.backs_off;
    if constexpr (requires { body.is_exhausted; }) return &body.is_exhausted;
    if constexpr (requires { body.skips_doubles; }) return &body.skips_doubles;
    if constexpr (requires { body.ends_only_holds; }) return &body.ends_only_holds;
    if constexpr (requires { body.awaits_leases; }) return &body.awaits_leases;
    if constexpr (requires { body.extends_ttl; }) return &body.extends_ttl;
    if constexpr (requires { body.keeps_order; }) return &body.keeps_order;
    return nullptr;
  };
  return std::visit(find, any);
}

inline bool IsSwitchedOn(const CommandBody& body) {
  const bool* const flag = SwitchOf(body);
  return flag != nullptr && *flag;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_SWITCH_H_
