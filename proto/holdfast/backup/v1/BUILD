load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "sources",
    srcs = ["backup.proto"],
)

holdfast_proto_library(
    name = "backup",
    srcs = ["backup.proto"],
    grpc = True,
    root = "proto",
    unit = "cold_proto",
)
