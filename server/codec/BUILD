load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources(exclude = ["random_values.cc"])

cc_library(
    name = "field_codec",
    srcs = ["field_codec.cc"],
    hdrs = ["field_codec.h"],
    visibility = [
        "//server/codec:__pkg__",
        "//server/routing/forward:__pkg__",
    ],
    deps = [
        "//base:pure",
        "//queue",
    ],
)

cc_library(
    name = "payload_codec",
    srcs = ["payload_codec.cc"],
    hdrs = ["payload_codec.h"],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "@absl//:containers",
        "@absl//:status",
        "@xxhash",
    ],
)

cc_library(
    name = "payload_ref",
    hdrs = ["payload_ref.h"],
)

cc_library(
    name = "command_codec",
    srcs = [
        "command_codec.cc",
        "job_spec_codec.cc",
        "job_spec_codec.h",
    ],
    hdrs = ["command_codec.h"],
    deps = [
        ":field_codec",
        ":payload_codec",
        "//base:pure",
        "//queue",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:types",
    ],
)

cc_library(
    name = "entry_time",
    hdrs = ["entry_time.h"],
    deps = ["//base:pure"],
)

cc_library(
    name = "entry_codec",
    srcs = ["entry_codec.cc"],
    hdrs = ["entry_codec.h"],
    deps = [
        ":command_codec",
        "//base:pure",
        "//base:status_macros",
        "@absl//:status",
        "@absl//:types",
    ],
)

cc_library(
    name = "row_codec",
    srcs = [
        "outcome_codec.cc",
        "row_codec.cc",
        "row_keys.cc",
    ],
    hdrs = [
        "outcome_codec.h",
        "row_codec.h",
        "row_keys.h",
    ],
    deps = [
        ":field_codec",
        "//base:pure",
        "//queue",
        "@absl//:containers",
        "@absl//:status",
    ],
)

# --- Tests.

cc_library(
    name = "random_values",
    testonly = True,
    srcs = ["random_values.cc"],
    hdrs = ["random_values.h"],
    deps = [
        ":command_codec",
        ":payload_codec",
        ":row_codec",
        "//base:pure",
        "//queue",
    ],
)

cc_library(
    name = "neighbourhood",
    testonly = True,
    hdrs = ["neighbourhood.h"],
    deps = [
        "//base:pure",
        "//queue",
    ],
)

cc_test(
    name = "payload_codec_test",
    size = "small",
    srcs = ["payload_codec_test.cc"],
    deps = [
        ":payload_codec",
        ":random_values",
        "//queue",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "command_codec_test",
    size = "small",
    srcs = ["command_codec_test.cc"],
    deps = [
        ":command_codec",
        ":entry_codec",
        ":random_values",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "any_command_test",
    size = "small",
    srcs = ["any_command_test.cc"],
    deps = [
        ":command_codec",
        ":neighbourhood",
        ":random_values",
        "//queue/testing:machine_driver",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "row_codec_test",
    size = "small",
    srcs = ["row_codec_test.cc"],
    deps = [
        ":random_values",
        ":row_codec",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "row_keys_test",
    size = "small",
    srcs = ["row_keys_test.cc"],
    deps = [
        ":random_values",
        ":row_codec",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "golden_test",
    size = "small",
    srcs = ["golden_test.cc"],
    data = glob(["testdata/golden_v*.txt"]),
    deps = [
        ":entry_codec",
        ":row_codec",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "payload_codec_fuzz",
    srcs = ["payload_codec_fuzz.cc"],
    corpus = "testdata/corpus/payload",
    deps = [
        ":payload_codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "entry_codec_fuzz",
    srcs = ["entry_codec_fuzz.cc"],
    corpus = "testdata/corpus/entry",
    deps = [
        ":entry_codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "command_codec_fuzz",
    srcs = ["command_codec_fuzz.cc"],
    corpus = "testdata/corpus/command",
    deps = [
        ":command_codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "row_codec_fuzz",
    srcs = ["row_codec_fuzz.cc"],
    corpus = "testdata/corpus/row",
    deps = [
        ":row_codec",
        "//base:pure",
    ],
)

cc_binary(
    name = "codec_bench",
    testonly = True,
    srcs = ["codec_bench.cc"],
    tags = ["manual"],
    deps = [
        ":entry_codec",
        ":row_codec",
        "@benchmark",
    ],
)
