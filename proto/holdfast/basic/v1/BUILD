load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "sources",
    srcs = ["basic.proto"],
)

holdfast_proto_library(
    name = "basic",
    srcs = ["basic.proto"],
    root = "proto",
    unit = "proto",
)
