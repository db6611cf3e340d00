// Calls an optional function that the program supplied.

#ifndef HOLDFAST_CLIENT_HOOK_H_
#define HOLDFAST_CLIENT_HOOK_H_

#include <cstdio>
#include <exception>

namespace holdfast {

// Writes an exception to standard error. On a thread of the library, it would end the process.
template <class Hook, class... Arguments>
void CallHook(const Hook& hook, const Arguments&... arguments) {
  try {
    if (hook) hook(arguments...);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "holdfast: a hook threw an exception: %s\n", error.what());
  } catch (...) {
    std::fputs("holdfast: a hook threw an exception\n", stderr);
  }
}

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_HOOK_H_
