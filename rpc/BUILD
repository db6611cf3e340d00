load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "rpc",
    srcs = [
        "method_table.cc",
        "service.cc",
    ],
    hdrs = [
        "call.h",
        "connection.h",
        "guard.h",
        "method_table.h",
        "service.h",
    ],
    deps = [
        "//base:pure",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "call_driver",
    srcs = [
        "call_driver.cc",
        "local_call.cc",
    ],
    hdrs = [
        "call_driver.h",
        "local_call.h",
        "usage.h",
    ],
    deps = [
        ":rpc",
        "//base:executor",
        "@absl//:synchronization",
        "@absl//:time",
        "@protobuf",
    ],
)

cc_library(
    name = "library_service",
    srcs = ["library_service.cc"],
    hdrs = ["library_service.h"],
    deps = [
        ":call_driver",
        ":rpc",
        "//base:executor",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "standard_services",
    srcs = [
        "health_service.cc",
        "reflection_service.cc",
    ],
    hdrs = [
        "health_service.h",
        "reflection_service.h",
    ],
    deps = [
        ":rpc",
        "//proto/grpc:standard",
        "@absl//:base",
        "@absl//:synchronization",
        "@protobuf",
    ],
)
