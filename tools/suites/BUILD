load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "table",
    srcs = [
        "needs.py",
        "table.py",
    ],
    visibility = ["//tools/lint:__pkg__"],
)

# It copies the real tools/, so it runs outside the sandbox and is not cached.
holdfast_python_test(
    name = "main_test",
    size = "medium",
    srcs = glob(
        ["*.py"],
        exclude = ["main_test.py"],
    ),
    data = ["//:WORKSPACE"],
    main = "main_test.py",
    tags = [
        "external",
        "local",
    ],
)
