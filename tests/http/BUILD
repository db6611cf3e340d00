load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["http_node.py"])

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = ["http_node.py"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"] + data,
    main = name + ".py",
    tags = ["no-tsan"],
) for name, data in {
    "api_test": [
        "//docs:http.md",
        "//docs:openapi.json",
    ],
    "listener_test": [],
    "metrics_test": [
        "//deploy/monitoring",
        "//docs:monitoring.md",
    ],
    "operator_test": [],
}.items()]
