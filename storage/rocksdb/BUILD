load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/data:recorded_test"],
    exclude = [
        "database.h",
        "scratch_directory.h",
        "table_options.h",
    ],
    optimize_tests = True,
    private = [
        "batch_files.h",
        "database.h",
        "dead_payloads.h",
        "dead_rows.h",
        "file_survey.h",
        "idle_cache.h",
        "index_cuts.h",
        "live_files.h",
        "reclaimer.h",
        "rocksdb_snapshot.h",
        "staged_files.h",
        "table_options.h",
    ],
    spare_units = 1,
    test_deps = [
        ":test_support",
        "//base/testing",
        "//storage/faulty",
        "//storage/memory_state",
    ],
    test_options = {
        "golden_test": {"data": glob(["testdata/v1/**"])},
    },
    unit = "log",
    deps = [
        "//base",
        "//base:pure",
        "//storage",
        "@absl",
        "@rocksdb",
        "@xxhash",
    ],
)

holdfast_library(
    name = "test_support",
    hdrs = ["scratch_directory.h"],
    optimize = True,
    deps = ["//base:pure"],
)

cc_binary(
    name = "state_store_bench",
    testonly = True,
    srcs = [
        "database.h",
        "state_store_bench.cc",
        "table_options.h",
    ],
    tags = ["manual"],
    deps = [
        ":rocksdb",
        "//base:pure",
        "//storage",
        "@rocksdb",
    ],
)
