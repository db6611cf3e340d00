load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

exports_files(["libraries.md"])

holdfast_package(
    spare_units = 1,
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//cli/bench",
        "@absl",
    ],
)

cc_binary(
    name = "amqp_load",
    srcs = ["amqp_load_main.cc"],
    deps = [
        "//base",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
        "@rabbitmq//:rabbitmq",
    ],
)

cc_binary(
    name = "beanstalk_load",
    srcs = ["beanstalk_load_main.cc"],
    deps = [
        ":bench",
        "//base",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)

cc_binary(
    name = "failover_measurement",
    srcs = ["failover_main.cc"],
    deps = [
        "//base",
        "//client",
        "//tests/cluster/chaos:library",
        "//tests/support",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)

cc_binary(
    name = "library_client",
    srcs = ["library_client_main.cc"],
    deps = [
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "@absl",
        "@grpc//:grpc++",
    ],
)

cc_binary(
    name = "basic_client",
    srcs = ["basic_client_main.cc"],
    deps = [
        "//base:pure",
        "//proto/holdfast/basic/v1:basic",
        "//proto/holdfast/v1",
        "@absl",
        "@grpc//:grpc++",
    ],
)

cc_binary(
    name = "light_client",
    srcs = ["light_client_main.cc"],
    deps = [
        ":bench",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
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

holdfast_python_test(
    name = "push_checks_test",
    size = "small",
    srcs = ["push_checks.py"],
    main = "push_checks_test.py",
)

holdfast_python_test(
    name = "neighbour_samples_test",
    size = "small",
    srcs = [
        "measured.py",
        "neighbour_nodes.py",
        "neighbour_samples.py",
        "//tests/harness:python",
    ],
    main = "neighbour_samples_test.py",
)
