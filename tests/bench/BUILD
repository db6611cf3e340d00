load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

cc_library(
    name = "load",
    srcs = [
        "load.cc",
        "load_connection.cc",
        "waiting.cc",
    ],
    hdrs = [
        "load.h",
        "load_connection.h",
        "waiting.h",
    ],
    deps = [
        "//base:errno_status",
        "//base:status_macros",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_binary(
    name = "amqp_load",
    srcs = ["amqp_load_main.cc"],
    deps = [
        "//base:status_macros",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@cli11//:cli11",
        "@nlohmann_json//:json",
        "@rabbitmq//:rabbitmq",
    ],
)

cc_binary(
    name = "beanstalk_load",
    srcs = ["beanstalk_load_main.cc"],
    deps = [
        ":load",
        "//base:status_macros",
        "@absl//:status",
        "@cli11//:cli11",
        "@nlohmann_json//:json",
    ],
)

cc_binary(
    name = "failover_measurement",
    srcs = ["failover_main.cc"],
    deps = [
        "//base:status_macros",
        "//client",
        "//tests/integration/chaos:cluster",
        "//tests/integration/chaos:sandbox",
        "//tests/support:process",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@cli11//:cli11",
    ],
)

cc_binary(
    name = "library_client",
    srcs = ["library_client_main.cc"],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//base:spare_poller",
        "//proto/holdfast/v1",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_binary(
    name = "light_client",
    srcs = ["light_client_main.cc"],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//client/bench:histogram",
        "//proto/holdfast/v1",
        "@absl//:time",
        "@nghttp2",
        "@openssl",
    ],
)

holdfast_python_test(
    name = "cost_counts_test",
    size = "small",
    srcs = ["cost_counts.py"],
    main = "cost_counts_test.py",
)
