load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/data:recorded_test"],
    private = [
        "command_levels.h",
        "command_switch.h",
        "job_spec_codec.h",
        "list_codec.h",
        "outbox_command_codec.h",
        "outbox_row_codec.h",
        "schedule_command_codec.h",
    ],
    spare_units = 2,
    test_deps = [
        "//queue/testing",
        "//server/engine/testing:golden_level10",
        "//server/engine/testing:golden_level7",
        "//server/engine/testing:golden_level8",
        "//server/engine/testing:random_values",
    ],
    test_options = {
        "golden_test": {"data": glob(["testdata/golden_v*.txt"])},
    },
    unit = "machine",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "@absl",
        "@xxhash",
    ],
)

holdfast_fuzz_test(
    name = "payload_codec_fuzz",
    srcs = ["payload_codec_fuzz.cc"],
    corpus = "testdata/corpus/payload",
    deps = [
        ":codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "entry_codec_fuzz",
    srcs = ["entry_codec_fuzz.cc"],
    corpus = "testdata/corpus/entry",
    deps = [
        ":codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "command_codec_fuzz",
    srcs = ["command_codec_fuzz.cc"],
    corpus = "testdata/corpus/command",
    deps = [
        ":codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "row_codec_fuzz",
    srcs = ["row_codec_fuzz.cc"],
    corpus = "testdata/corpus/row",
    deps = [
        ":codec",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "push_codec_fuzz",
    srcs = ["push_codec_fuzz.cc"],
    corpus = "testdata/corpus/push",
    deps = [
        ":codec",
        "//base:pure",
        "//queue",
    ],
)

cc_binary(
    name = "codec_bench",
    testonly = True,
    srcs = ["codec_bench.cc"],
    tags = ["manual"],
    deps = [
        ":codec",
        "@benchmark",
    ],
)
