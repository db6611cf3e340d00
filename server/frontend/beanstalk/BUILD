load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "parser",
    srcs = [
        "parser.cc",
        "request.cc",
    ],
    hdrs = [
        "parser.h",
        "request.h",
    ],
    deps = ["//queue"],
)

cc_library(
    name = "reply",
    srcs = ["reply.cc"],
    hdrs = ["reply.h"],
    deps = [
        ":parser",
        "//base:pure",
    ],
)

cc_library(
    name = "client_totals",
    hdrs = ["client_totals.h"],
    deps = [
        "@absl//:containers",
        "@absl//:functional",
    ],
)

cc_library(
    name = "refusal",
    srcs = [
        "refusal.cc",
        "refusal_log.cc",
    ],
    hdrs = [
        "refusal.h",
        "refusal_log.h",
    ],
    deps = [
        ":parser",
        ":reply",
        "//queue",
        "//server/auth:permissions",
        "//server/net",
        "@absl//:strings",
        "@spdlog",
    ],
)

cc_library(
    name = "session",
    srcs = [
        "connection_access.cc",
        "connection_counts.cc",
        "connection_tubes.cc",
        "held_jobs.cc",
        "inquiry.cc",
        "node_view.cc",
        "reply_queue.cc",
        "reserve_batch.cc",
        "session.cc",
        "session_commands.cc",
        "session_reserve.cc",
        "stats.cc",
        "tube_table.cc",
    ],
    hdrs = [
        "buffer_watch.h",
        "connection_access.h",
        "connection_counts.h",
        "connection_tubes.h",
        "held_jobs.h",
        "inquiry.h",
        "node_view.h",
        "reply_queue.h",
        "reserve_batch.h",
        "session.h",
        "stats.h",
        "tube_table.h",
    ],
    deps = [
        ":client_totals",
        ":parser",
        ":refusal",
        ":reply",
        "//base:monotonic_time",
        "//base:pure",
        "//base:version",
        "//queue",
        "//server/answer:outcome_table",
        "//server/auth:confined_engine",
        "//server/auth:gatekeeper",
        "//server/auth:permissions",
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/codec:payload_ref",
        "//server/engine:engine_interface",
        "//server/manage:worker_registry",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "beanstalk_server",
    srcs = ["beanstalk_server.cc"],
    hdrs = ["beanstalk_server.h"],
    deps = [
        ":reply",
        ":session",
        "//base:pure",
        "//server/engine:engine_interface",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:containers",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

[cc_test(
    name = name,
    size = "small",
    srcs = [name + ".cc"],
    deps = [
        ":parser",
        ":refusal",
        ":reply",
        "@gtest",
        "@gtest//:gtest_main",
    ],
) for name in [
    "parser_test",
    "refusal_test",
    "reply_test",
]]

cc_test(
    name = "tube_table_test",
    size = "small",
    srcs = ["tube_table_test.cc"],
    deps = [
        ":session",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "held_jobs_test",
    size = "small",
    srcs = ["held_jobs_test.cc"],
    deps = [
        ":session",
        "//server/engine:engine_interface",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "inquiry_test",
    size = "small",
    srcs = ["inquiry_test.cc"],
    copts = ["-Wno-maybe-uninitialized"],  # gcc 12 on moved absl::InlinedVector
    deps = [
        ":parser",
        ":session",
        "//server/engine:engine_interface",
        "//server/frontend:fake_engine",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "reserve_batch_test",
    size = "small",
    srcs = ["reserve_batch_test.cc"],
    deps = [
        ":parser",
        ":session",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

[cc_test(
    name = name,
    size = "small",
    srcs = [
        name + ".cc",
        "testing/client.h",
    ],
    copts = ["-Wno-maybe-uninitialized"],  # gcc 12 on moved absl::InlinedVector
    deps = [
        ":beanstalk_server",
        ":session",
        "//base:pure",
        "//server/frontend:fake_engine",
        "//server/net",
        "@absl//:status",
        "@absl//:strings",
        "@gtest",
        "@gtest//:gtest_main",
    ],
) for name in [
    "beanstalk_server_test",
    "session_test",
]]

holdfast_fuzz_test(
    name = "parser_fuzz",
    srcs = ["parser_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":parser",
        ":reply",
        "//base:pure",
        "//queue",
    ],
)
