load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http:listener_test"],
    local_defines = ["BOOST_DISABLE_ASSERTS"],
    test_deps = ["//base:pure"],
    unit = "services",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//rpc",
        "//server/net",
        "@absl",
        "@boost//:beast",
        "@nlohmann_json//:json",
    ],
)
