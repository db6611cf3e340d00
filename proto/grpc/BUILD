load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

holdfast_proto_library(
    name = "standard",
    srcs = [
        "health.proto",
        "reflection.proto",
    ],
    root = "proto",
)
