load("//tools/build:python.bzl", "holdfast_python_test")

# The runs themselves make their own namespaces, so tools/test starts them outside Bazel.
holdfast_python_test(
    name = "reading_test",
    size = "small",
    srcs = glob(
        ["*.py"],
        exclude = ["*_test.py"],
    ) + ["//tests/harness:python"],
    data = [
        "//docs:backup.md",
        "//docs:disasters.md",
        "//docs:operations.md",
        "//docs:troubleshooting.md",
    ],
    main = "reading_test.py",
)
