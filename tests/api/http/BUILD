load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "node",
    srcs = [
        "http_node.py",
        "//tests/harness:python",
    ],
    visibility = ["//tests:__subpackages__"],
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        ":node",
        "//tests/api/tls:tls_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"] + data,
    main = name + ".py",
    tags = ["no-tsan"],
) for name, data in {
    "api_test": [
        "//base/warnings:table.toml",
        "//docs:http.md",
        "//docs:openapi.json",
    ],
    "delivery_test": [],
    "listener_test": [],
    "metrics_test": [
        "//deploy/monitoring",
        "//docs:monitoring.md",
        "//docs:reference/monitoring.md",
    ],
    "operator_test": [],
    "placed_metrics_test": [
        "alert_rules.py",
        "//deploy/monitoring",
        "//tests/api/manage:managed_node.py",
        "//tests/api/push:receiver.py",
    ],
    "promtool_test": [],
}.items()]

holdfast_python_test(
    name = "alert_rules_test",
    size = "medium",
    srcs = ["alert_rules.py"],
    data = [
        "//deploy/monitoring",
    ],
    main = "alert_rules_test.py",
)
