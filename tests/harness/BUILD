load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")
load("//tools/build:server_test.bzl", "server_aware_test")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_options = {
        "server_process_test": {
            "size": "medium",
            "data": ["//server:holdfast"],
        },
    },
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/testing",
        "//client",
        "//tests/support",
        "@absl",
        "@nlohmann_json//:json",
    ],
)

filegroup(
    name = "python",
    srcs = glob(
        ["*.py"],
        exclude = ["*_test.py"],
    ),
)

holdfast_python_test(
    name = "python_test",
    size = "medium",
    srcs = [":python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "harness_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "overlap_test",
    size = "small",
    srcs = [":python"],
    main = "overlap_test.py",
)

filegroup(
    name = "javascript",
    srcs = glob(["*.mjs"]),
)

server_aware_test(
    name = "javascript_test",
    size = "medium",
    srcs = ["node_test.sh"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        ":javascript",
        "//server:holdfast",
    ],
    tags = ["no-tsan"],
)

cc_binary(
    name = "serve",
    srcs = ["serve_main.cc"],
    deps = [
        "//server/config",
        "//server/daemon",
        "//server/net/tls",
        "@absl",
    ],
)
