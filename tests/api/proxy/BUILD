load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "resets_test",
    size = "medium",
    srcs = [
        "cutting_proxy.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "resets_test.py",
    tags = ["no-tsan"],
)
