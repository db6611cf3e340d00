load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "calendar",
    hdrs = ["calendar.h"],
    deps = ["@absl//:time"],
)

cc_library(
    name = "auth_options",
    hdrs = ["auth_options.h"],
)

cc_library(
    name = "permissions",
    srcs = [
        "permissions.cc",
        "secret.cc",
    ],
    hdrs = [
        "permissions.h",
        "secret.h",
    ],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//base:text",
        "//queue",
        "@absl//:status",
        "@absl//:strings",
        "@openssl",
    ],
)

cc_library(
    name = "usage",
    srcs = ["usage.cc"],
    hdrs = ["usage.h"],
    deps = [
        "//base:monotonic_time",
        "@absl//:base",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "caller",
    srcs = ["caller.cc"],
    hdrs = [
        "caller.h",
        "login.h",
    ],
    deps = [
        ":calendar",
        ":permissions",
        ":usage",
        "//base:text",
        "//queue",
        "//rpc",
        "//server/answer:failure",
        "//server/engine:engine_interface",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "audit_log",
    srcs = ["audit_log.cc"],
    hdrs = ["audit_log.h"],
    deps = [
        ":calendar",
        ":permissions",
        "//base:errno_status",
        "//base:text",
        "//server/config:logging",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "disk_proof",
    srcs = ["disk_proof.cc"],
    hdrs = ["disk_proof.h"],
    deps = [
        ":permissions",
        "//base:errno_status",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "jwt_verifier",
    srcs = ["jwt_verifier.cc"],
    hdrs = ["jwt_verifier.h"],
    deps = [
        ":auth_options",
        ":permissions",
        ":usage",
        "//base:status_macros",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@cjose",
        "@nlohmann_json//:json",
        "@openssl",
    ],
)

cc_library(
    name = "request_fields",
    srcs = ["request_fields.cc"],
    hdrs = ["request_fields.h"],
    deps = [
        "//base:pure",
        "//rpc",
        "@absl//:containers",
        "@absl//:strings",
        "@protobuf",
    ],
)

cc_library(
    name = "confined_engine",
    srcs = [
        "confined_engine.cc",
        "queue_lister.cc",
    ],
    hdrs = [
        "confined_engine.h",
        "queue_lister.h",
    ],
    deps = [
        ":audit_log",
        ":caller",
        ":permissions",
        "//base:monotonic_time",
        "//server/engine:engine_interface",
        "@absl//:strings",
    ],
)

cc_library(
    name = "gatekeeper",
    srcs = [
        "gatekeeper.cc",
        "jwt_callers.cc",
        "rules.cc",
    ],
    hdrs = [
        "gatekeeper.h",
        "jwt_callers.h",
        "rules.h",
        "token_index.h",
    ],
    deps = [
        ":audit_log",
        ":auth_options",
        ":calendar",
        ":caller",
        ":disk_proof",
        ":jwt_verifier",
        ":permissions",
        "//base:monotonic_time",
        "//base:status_macros",
        "//base:text",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "auth",
    srcs = [
        "auth.cc",
        "call_guard.cc",
        "storage_survey.cc",
        "token_service.cc",
        "token_store.cc",
    ],
    hdrs = [
        "auth.h",
        "call_guard.h",
        "storage_survey.h",
        "token_service.h",
        "token_store.h",
    ],
    deps = [
        ":auth_options",
        ":calendar",
        ":caller",
        ":confined_engine",
        ":gatekeeper",
        ":permissions",
        ":request_fields",
        "//base:executor",
        "//base:monotonic_time",
        "//base:status_macros",
        "//base:text",
        "//proto/holdfast/auth/v1:auth",
        "//rpc",
        "//server/answer:failure",
        "//server/config:logging",
        "//server/engine:engine_interface",
        "//server/engine:failed_result",
        "//server/metrics:meters",
        "//server/net:event_loop",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

cc_test(
    name = "usage_test",
    srcs = ["usage_test.cc"],
    size = "small",
    deps = [
        ":usage",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "credentials_fuzz",
    srcs = ["credentials_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":jwt_verifier",
        ":permissions",
        "//base:pure",
        "//queue",
    ],
)
