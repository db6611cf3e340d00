load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "sources",
    srcs = ["auth.proto"],
)

holdfast_proto_library(
    name = "auth",
    srcs = ["auth.proto"],
    grpc = True,
    root = "proto",
    unit = "cold_proto",
)
