load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/features:push_settings_test"],
    unit = "services",
    deps = [
        "//base",
        "//base:pure",
        "//proto/holdfast/push/v1:push",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/config",
        "//server/engine",
        "//server/engine/codec",
        "//server/net/http_client:values",
        "//server/services/calls",
        "//server/services/push",
        "//server/services/push/settings",
        "//server/services/push/settings:secret",
        "//server/services/why",
        "@absl",
    ],
)
