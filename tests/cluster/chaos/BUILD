load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:server_test.bzl", "server_aware_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    name = "library",
    exclude = [
        "chaos_test.cc",
        "upgrade_run.*",
    ],
    spare_units = 1,
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/testing",
        "//client",
        "//proto/holdfast/auth/v1:auth",
        "//proto/holdfast/basic/v1:basic",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/schedule/v1:schedule",
        "//proto/holdfast/v1",
        "//queue",
        "//tests/cluster",
        "//tests/harness",
        "//tests/support",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
    ],
)

cc_binary(
    name = "chaos",
    srcs = ["chaos_main.cc"],
    deps = [
        ":library",
        "//tests/support",
        "@absl",
        "@cli11",
    ],
)

cc_binary(
    name = "upgrade",
    srcs = [
        "upgrade_main.cc",
        "upgrade_run.cc",
        "upgrade_run.h",
    ],
    deps = [
        ":library",
        "//base",
        "//base:pure",
        "//proto/holdfast/v1",
        "//tests/cluster",
        "//tests/support",
        "@absl",
        "@cli11",
    ],
)

cc_binary(
    name = "group_order",
    srcs = ["group_order_main.cc"],
    deps = [
        ":library",
        "//base",
        "//base/testing",
        "//tests/cluster",
        "//tests/harness",
        "//tests/support",
        "@absl",
    ],
)

server_aware_test(
    name = "group_order_test",
    size = "large",
    srcs = ["//tools/build:run_program.sh"],
    args = [
        "$(rootpath :group_order)",
        "$(rootpath //server:holdfast)",
    ],
    data = [
        ":group_order",
        "//server:holdfast",
    ],
    tags = ["no-tsan"],
)

# It makes a network of its own, which Bazel's sandbox does not let it.
cc_binary(
    name = "chaos_tests",
    srcs = ["chaos_test.cc"],
    deps = [
        ":library",
        "//tests/support",
        "@absl",
        "@gtest",
    ],
)

server_aware_test(
    name = "chaos_test",
    size = "large",
    srcs = ["//tools/build:run_program.sh"],
    args = ["$(rootpath :chaos_tests)"],
    data = [
        ":chaos_tests",
        "//server:holdfast",
        "//tests/support/powercut:libpowercut.so",
    ],
    tags = [
        "exclusive",
        "large",
        "local",
        "no-sandbox",
        "slow",
    ],
)
