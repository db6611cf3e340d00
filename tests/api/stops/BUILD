load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "closing_test",
    size = "medium",
    srcs = [
        "//tests/api/http:node",
        "//tests/api/tls:tls_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "closing_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "jobs_test",
    size = "medium",
    srcs = [
        "//tests/api/contract:helpers",
        "//tests/api/http2:wire.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "jobs_test.py",
    tags = ["no-tsan"],
)
