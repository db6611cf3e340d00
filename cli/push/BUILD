load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/cli:topics_test",
        "//tests/api/features:push_settings_test",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//cli",
        "//client",
        "//proto/holdfast/push/v1:push",
        "//server/net/http_client:values",
        "//server/services/push/settings:secret",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
