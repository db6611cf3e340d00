load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "report",
    srcs = [
        "plan.py",
        "report.py",
    ],
    visibility = ["//tests/bench:__subpackages__"],
)

holdfast_python_test(
    name = "report_test",
    size = "small",
    srcs = [":report"],
    main = "report_test.py",
)
