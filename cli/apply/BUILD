load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/cli:apply_test",
        "//tests/api/cli:overrides_test",
        "//tests/api/cli:topics_test",
        "//tests/api/cli:warnings_test",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//base:pure",
        "//base/warnings",
        "//cli",
        "//cli:credential_flags",
        "//cli/apply/yaml",
        "//client",
        "//proto/holdfast/auth/v1:auth",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/schedule/v1:schedule",
        "//proto/holdfast/v1",
        "//queue",
        "//server/api",
        "//server/auth",
        "//server/engine/codec",
        "//server/frontend/sqs",
        "//server/net/http_client:values",
        "//server/services/push",
        "//server/services/push/http:rules",
        "//server/services/push/rpc",
        "//server/services/push/settings",
        "//server/services/push/settings:secret",
        "//server/services/schedule",
        "//server/services/schedule:ticking",
        "@absl",
        "@nlohmann_json//:json",
        "@protobuf",
    ],
)
