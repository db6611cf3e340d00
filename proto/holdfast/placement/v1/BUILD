load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "sources",
    srcs = ["placement.proto"],
)

holdfast_proto_library(
    name = "placement",
    srcs = ["placement.proto"],
    root = "proto",
    unit = "cold_proto",
    deps = ["//proto/holdfast/v1"],
)
