load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "outbox_test",
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "outbox_test.py",
    tags = ["no-tsan"],
)
