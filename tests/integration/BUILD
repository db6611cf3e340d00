load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

cc_library(
    name = "rpc_outcome",
    srcs = ["rpc_outcome.cc"],
    hdrs = ["rpc_outcome.h"],
    deps = [
        "//proto/google/rpc",
        "//tests/support:history",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "beanstalk_connection",
    srcs = ["beanstalk_connection.cc"],
    hdrs = ["beanstalk_connection.h"],
    deps = [
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "workload",
    srcs = [
        "beanstalk_calls.cc",
        "beanstalk_producer.cc",
        "beanstalk_worker.cc",
        "drain.cc",
        "producer.cc",
        "stream_worker.cc",
        "worker.cc",
    ],
    hdrs = [
        "beanstalk_calls.h",
        "job_body.h",
        "lease_calls.h",
        "workload.h",
    ],
    deps = [
        ":beanstalk_connection",
        ":rpc_outcome",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/v1",
        "//tests/support:history",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "connection",
    hdrs = ["connection.h"],
    deps = [
        "//proto/holdfast/v1",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "tracked_disk",
    srcs = ["tracked_disk.cc"],
    hdrs = ["tracked_disk.h"],
    deps = [
        "//base:pure",
        "//tests/support/powercut:restore",
        "@absl//:status",
    ],
)

cc_library(
    name = "file_damage",
    srcs = ["file_damage.cc"],
    hdrs = ["file_damage.h"],
    deps = ["@absl//:strings"],
)

cc_library(
    name = "tracked_jobs",
    srcs = ["tracked_jobs.cc"],
    hdrs = ["tracked_jobs.h"],
    deps = [
        ":rpc_outcome",
        ":workload",
        "//base:status_macros",
        "//proto/holdfast/v1",
        "//tests/support:checkers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "crash_loop",
    srcs = ["crash_loop.cc"],
    hdrs = ["crash_loop.h"],
    deps = [
        ":connection",
        ":tracked_disk",
        ":workload",
        "//base:pure",
        "//base:status_macros",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_binary(
    name = "crash",
    srcs = ["crash_main.cc"],
    deps = [
        ":crash_loop",
        "//tests/support:process",
        "@absl//:time",
        "@cli11//:cli11",
    ],
)

cc_test(
    name = "cluster_test",
    size = "medium",
    srcs = ["cluster_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":connection",
        "//base/testing:free_address",
        "//client",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "growing_cluster",
    hdrs = ["growing_cluster.h"],
    deps = [
        ":connection",
        "//base/testing:free_address",
        "//proto/holdfast/v1",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "members_test",
    size = "large",
    srcs = ["members_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        ":rpc_outcome",
        "//tests/support:process",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "node_end_test",
    size = "large",
    srcs = ["node_end_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":beanstalk_connection",
        ":growing_cluster",
        "//base/testing:free_address",
        "//proto/holdfast/v1",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "missing_disk_test",
    size = "large",
    srcs = ["missing_disk_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "disk_reserve_test",
    size = "large",
    srcs = ["disk_reserve_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        ":rpc_outcome",
        "@absl//:strings",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "no_quorum_test",
    size = "large",
    srcs = ["no_quorum_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        "@absl//:strings",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cluster_requests_test",
    size = "medium",
    srcs = ["cluster_requests_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        "//proto/google/rpc",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "lost_node_test",
    size = "large",
    srcs = ["lost_node_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        "//proto/holdfast/v1",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "recover_test",
    size = "large",
    srcs = ["recover_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":growing_cluster",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "crash_loop_test",
    size = "large",
    srcs = ["crash_loop_test.cc"],
    data = [
        "//server:holdfast",
        "//tests/support/powercut:libpowercut.so",
    ],
    tags = [
        "exclusive",
        "large",
    ],
    deps = [
        ":crash_loop",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "bitflip_test",
    size = "large",
    srcs = ["bitflip_test.cc"],
    data = ["//server:holdfast"],
    tags = ["large"],
    deps = [
        ":connection",
        ":file_damage",
        ":tracked_jobs",
        "//base:pure",
        "//base/testing:flip_bit",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "disk_fault_test",
    size = "large",
    srcs = ["disk_fault_test.cc"],
    data = [
        "//server:holdfast",
        "//tests/support/powercut:libpowercut.so",
    ],
    deps = [
        ":connection",
        ":tracked_jobs",
        "//tests/support:process",
        "//tests/support/powercut:restore",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

# What the crash loop is itself tested with.
cc_binary(
    name = "reference_server",
    srcs = ["reference_server.cc"],
    deps = [
        "//base:crc32c",
        "//base:pure",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_test(
    name = "crash_loop_defects_test",
    size = "large",
    srcs = ["crash_loop_defects_test.cc"],
    data = [
        ":reference_server",
        "//tests/support/powercut:libpowercut.so",
    ],
    tags = [
        "exclusive",
        "large",
    ],
    deps = [
        ":crash_loop",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cli_test",
    size = "large",
    srcs = ["cli_test.cc"],
    data = [
        "//docs:cli.md",
        "//server:holdfast",
    ],
    deps = [
        "//base:pure",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)

cc_test(
    name = "health_test",
    size = "large",
    srcs = ["health_test.cc"],
    data = ["//server:holdfast"],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//base/testing:free_address",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "text_test",
    size = "medium",
    srcs = ["text_test.cc"],
    data = ["//server:holdfast"],
    deps = [
        "//base:pure",
        "//tests/support:process",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)

cc_library(
    name = "static_cluster",
    hdrs = ["static_cluster.h"],
    deps = [
        "//base:pure",
        "//base/testing:free_address",
        "//client",
        "//tests/support:process",
        "@absl//:strings",
    ],
)

cc_test(
    name = "worker_moves_test",
    size = "large",
    srcs = ["worker_moves_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":static_cluster",
        "//base:monotonic_time",
        "//client:duration",
        "//client:worker",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "client_moves_test",
    size = "large",
    srcs = ["client_moves_test.cc"],
    data = ["//server:holdfast"],
    tags = ["no-tsan"],
    deps = [
        ":static_cluster",
        "//client",
        "//tests/support:process",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "client_worker_test",
    size = "medium",
    srcs = ["client_worker_test.cc"],
    data = ["//server:holdfast"],
    # libfaketime.
    tags = ["no-tsan"],
    deps = [
        "//base:pure",
        "//client:worker",
        "//tests/support:process",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

holdfast_python_test(
    name = "disk_copy_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "disk_copy_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "client_buffers_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "client_buffers_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "many_shards_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "many_shards_test.py",
    tags = ["no-tsan"],
)

# What the page shows, as a reader would run it.
holdfast_python_test(
    name = "clients_page_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//docs:clients.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
    ],
    main = "clients_page_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "failure_records_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "failure_records_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "time_of_day_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "time_of_day_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)
