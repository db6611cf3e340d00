# find_package(holdfast) defines the target holdfast::client.
if(TARGET holdfast::client)
  return()
endif()

include(CMakeFindDependencyMacro)
find_dependency(PkgConfig)
find_dependency(Threads)
pkg_check_modules(holdfast_grpc REQUIRED IMPORTED_TARGET grpc++ protobuf)

get_filename_component(_holdfast "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)
add_library(holdfast::client STATIC IMPORTED)
set_target_properties(holdfast::client PROPERTIES
  IMPORTED_LOCATION "${_holdfast}/lib/libholdfast.a"
  INTERFACE_COMPILE_FEATURES cxx_std_20
  INTERFACE_INCLUDE_DIRECTORIES "${_holdfast}/include/holdfast;${_holdfast}/include/holdfast/proto"
  INTERFACE_LINK_LIBRARIES "PkgConfig::holdfast_grpc;Threads::Threads")
unset(_holdfast)
