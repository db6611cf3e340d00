load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "comparison",
    srcs = glob([
        "readers/c*.py",
        "recorded/*",
    ]) + [
        "breaks.py",
        "breaks.toml",
        "builds.py",
        "documented.py",
        "readers/node.mjs",
        "signatures.py",
        "//:CHANGELOG.md",
    ],
    visibility = ["//tests/clients:__pkg__"],
)

holdfast_python_test(
    name = "signatures_test",
    size = "small",
    srcs = [":comparison"],
    main = "signatures_test.py",
)
