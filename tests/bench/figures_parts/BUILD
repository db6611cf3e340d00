load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "pages_test",
    size = "small",
    srcs = ["pages.py"],
    main = "pages_test.py",
)

holdfast_python_test(
    name = "tables_test",
    size = "small",
    srcs = [
        "chart.py",
        "pages.py",
        "tables.py",
        "//tests/bench/libraries_load:report",
    ],
    data = [
        "//:README.md",
        "//docs:performance.md",
        "//tests/bench:libraries.md",
    ],
    main = "tables_test.py",
)
