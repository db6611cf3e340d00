load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "report_test",
    size = "small",
    srcs = [
        "report.py",
        "//tests/bench/libraries_load:report",
    ],
    main = "report_test.py",
)
