load("//tools/build:python.bzl", "holdfast_python_test")

# It reads scripts and sources in the real folder, so it runs outside the sandbox and is not cached.
holdfast_python_test(
    name = "usage_test",
    size = "small",
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//:WORKSPACE",
        "//server:holdfast",
    ],
    main = "usage_test.py",
    tags = [
        "external",
        "local",
    ],
)
