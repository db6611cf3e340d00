load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "status",
    srcs = ["status.cc"],
    hdrs = ["status.h"],
    deps = [
        "//base:disk_full",
        "@absl//:status",
        "@absl//:strings",
        "@rocksdb",
    ],
)

cc_library(
    name = "flush_mark",
    srcs = ["flush_mark.cc"],
    hdrs = ["flush_mark.h"],
    deps = [
        ":status",
        "//base:pure",
        "//base:status_macros",
        "@absl//:status",
        "@absl//:strings",
        "@xxhash",
    ],
)

cc_library(
    name = "batch_runs",
    srcs = ["batch_runs.cc"],
    hdrs = ["batch_runs.h"],
    deps = ["//storage:state_store"],
)

cc_test(
    name = "batch_runs_test",
    srcs = ["batch_runs_test.cc"],
    deps = [
        ":batch_runs",
        "//base:pure",
        "//storage:state_store",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "prefix_map",
    srcs = ["prefix_map.cc"],
    hdrs = ["prefix_map.h"],
    deps = [
        ":batch_runs",
        "//base:pure",
    ],
)

cc_test(
    name = "prefix_map_test",
    srcs = ["prefix_map_test.cc"],
    deps = [
        ":prefix_map",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "steady_files",
    srcs = ["steady_files.cc"],
    hdrs = ["steady_files.h"],
    deps = ["@rocksdb"],
)

cc_test(
    name = "steady_files_test",
    srcs = ["steady_files_test.cc"],
    deps = [
        ":scratch_directory",
        ":steady_files",
        "@gtest//:gtest_main",
        "@rocksdb",
    ],
)

cc_library(
    name = "rocksdb_state_store",
    srcs = [
        "batch_files.cc",
        "batch_files.h",
        "database.cc",
        "database.h",
        "dead_payloads.cc",
        "dead_payloads.h",
        "dead_rows.cc",
        "dead_rows.h",
        "idle_cache.h",
        "reclaimer.cc",
        "reclaimer.h",
        "rocksdb_snapshot.cc",
        "rocksdb_snapshot.h",
        "rocksdb_state_store.cc",
        "staged_files.cc",
        "staged_files.h",
        "table_options.cc",
        "table_options.h",
    ],
    hdrs = ["rocksdb_state_store.h"],
    deps = [
        ":batch_runs",
        ":flush_mark",
        ":prefix_map",
        ":status",
        ":steady_files",
        "//base:pure",
        "//base:status_macros",
        "//storage:staging_check",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:types",
        "@rocksdb",
    ],
)

cc_library(
    name = "scratch_directory",
    testonly = True,
    hdrs = ["scratch_directory.h"],
    deps = ["//base:pure"],
)

cc_test(
    name = "state_store_contract_test",
    srcs = ["state_store_contract_test.cc"],
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//storage:state_store",
        "//storage/faulty:faulty_state_store",
        "//storage/memory_state:memory_state_store",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "crash_test",
    srcs = ["crash_test.cc"],
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//storage:state_store",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "staging_crash_test",
    srcs = ["staging_crash_test.cc"],
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//storage:state_store",
        "@gtest//:gtest_main",
        "@rocksdb",
    ],
)

cc_test(
    name = "damage_test",
    srcs = ["damage_test.cc"],
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//base/testing:flip_bit",
        "//storage:state_store",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "table_damage_test",
    srcs = [
        "database.h",
        "table_damage_test.cc",
    ],
    deps = [
        ":batch_runs",
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//base/testing:flip_bit",
        "//storage:state_store",
        "@absl//:status",
        "@absl//:strings",
        "@gtest//:gtest_main",
        "@rocksdb",
    ],
)

cc_test(
    name = "rocksdb_state_store_test",
    srcs = ["rocksdb_state_store_test.cc"],
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//base:pure",
        "//storage:state_store",
        "@absl//:strings",
        "@gtest//:gtest_main",
        "@rocksdb",
        "@xxhash",
    ],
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
        ":batch_runs",
        ":rocksdb_state_store",
        "//base:pure",
        "//storage:state_store",
        "@rocksdb",
    ],
)

cc_test(
    name = "golden_test",
    size = "small",
    srcs = ["golden_test.cc"],
    data = glob(["testdata/v1/**"]),
    deps = [
        ":rocksdb_state_store",
        ":scratch_directory",
        "//storage:state_store",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)
