load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["page.py"])

holdfast_python_test(
    name = "pages_test",
    size = "medium",
    srcs = [
        "page.py",
        "terminal.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//:README.md",
        "//:tools/run",
        "//:tools/usage.sh",
        "//client/python:sources",
        "//docs:concepts.md",
        "//docs:install.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
        "//tools/build:json_value.py",
        "//tools/build:release_binary",
        "//tools/build:system",
    ],
    main = "pages_test.py",
    # The pages name fixed ports, so the test needs a network of its own.
    tags = [
        "block-network",
        "no-tsan",
    ],
)

holdfast_python_test(
    name = "speed_test",
    size = "small",
    data = [
        "//:README.md",
        "//docs:performance.md",
    ],
    main = "speed_test.py",
)
