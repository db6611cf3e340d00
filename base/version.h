// The version of this program (SemVer over wire, disk and command line together).
//
// This is its only home: the packages and the C++ library take it from here or from the binary.

#ifndef HOLDFAST_BASE_VERSION_H_
#define HOLDFAST_BASE_VERSION_H_

namespace holdfast {

inline constexpr char kVersion[] = "0.6.0";

}  // namespace holdfast

#endif  // HOLDFAST_BASE_VERSION_H_
