load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "report_test",
    size = "small",
    srcs = [
        "plan.py",
        "report.py",
    ],
    main = "report_test.py",
)
