load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "dev_test",
    size = "small",
    data = [
        "Containerfile",
        "holdfast",
        "//:tools/dev",
        "//:tools/packages.txt",
        "//:tools/run",
        "//:tools/setup",
        "//:tools/test",
        "//:tools/usage.sh",
        "//tools/build:system",
    ],
    main = "dev_test.py",
)
