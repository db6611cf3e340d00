load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    private = [
        "bench_confirmation.h",
        "bench_run.h",
        "scenarios.h",
    ],
    unit = "daemon",
    deps = [
        "//base",
        "//base:grpc",
        "//base:pure",
        "//cli:credential_flags",
        "//cli:terminal",
        "//client",
        "//proto/holdfast/v1",
        "@absl",
        "@cli11",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
    ],
)
