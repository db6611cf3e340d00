load("//tools/build:package.bzl", "holdfast_library")

package(default_visibility = ["//visibility:public"])

holdfast_library(
    name = "fake_engine",
    srcs = ["fake_engine.cc"],
    hdrs = ["fake_engine.h"],
    copts = ["-Wno-maybe-uninitialized"],
    deps = [
        "//base:pure",
        "//server/engine",
        "//server/engine/codec",
        "@absl",
    ],
)

holdfast_library(
    name = "golden_level10",
    srcs = ["golden_level10.cc"],
    hdrs = ["golden_level10.h"],
    deps = [
        ":golden_level7",
        "//base:pure",
        "//queue",
        "//server/engine/codec",
    ],
)

holdfast_library(
    name = "golden_level7",
    srcs = ["golden_level7.cc"],
    hdrs = ["golden_level7.h"],
    deps = [
        "//base:pure",
        "//queue",
        "//server/engine/codec",
    ],
)

holdfast_library(
    name = "golden_level8",
    srcs = ["golden_level8.cc"],
    hdrs = ["golden_level8.h"],
    deps = [
        ":golden_level7",
        "//base:pure",
        "//queue",
        "//server/engine/codec",
    ],
)

holdfast_library(
    name = "random_values",
    srcs = [
        "random_values.cc",
        "random_values_equality.cc",
        "random_values_outbox.cc",
    ],
    hdrs = [
        "neighbourhood.h",
        "random_values.h",
    ],
    optimize = True,
    deps = [
        "//base:pure",
        "//queue",
        "//server/engine/codec",
    ],
)

holdfast_library(
    name = "sample_shard",
    srcs = ["sample_shard.cc"],
    hdrs = ["sample_shard.h"],
    optimize = True,
    deps = [
        "//base:pure",
        "//queue",
        "//server/engine/codec",
        "//server/engine/shard/overlay",
        "//storage",
    ],
)
