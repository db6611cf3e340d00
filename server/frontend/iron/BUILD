load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/compat/iron:api_test"],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "daemon",
    deps = [
        "//base",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/frontend/json:tokens",
        "//server/net",
        "//server/net/http",
        "//server/services/calls",
        "//server/services/push",
        "//server/services/push/http:rules",
        "//server/services/push/settings",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "iron_request_fuzz",
    srcs = ["request_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":iron",
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine/codec",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
