load("//tools/build:python.bzl", "holdfast_python_test")

# The scripts in this folder need the libraries' toolchains, so tools/test runs them outside Bazel.
holdfast_python_test(
    name = "reference_test",
    size = "medium",
    srcs = [
        "//tests/harness:python",
        "//tools/packaging:files",
        "//tools/reference:files",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//deploy/monitoring",
        "//docs:cli.md",
        "//docs:reference/alerts.md",
        "//docs:reference/metrics.md",
        "//docs:reference/settings.md",
        "//server:holdfast",
    ],
    main = "reference_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "coming_from_test",
    size = "small",
    data = [
        "//client/node:sources",
        "//client/python:sources",
        "//docs:pages",
    ],
    main = "coming_from_test.py",
)

# Each follows a part of the pages on disasters.
[holdfast_python_test(
    name = "disasters_%s_test" % part.lower(),
    size = "large",
    srcs = [
        "reader.py",
        "//tests/api/readme:page.py",
        "//tests/harness:python",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        part,
    ],
    data = [
        "//docs:disasters.md",
        "//docs:reference/disasters.md",
        "//server:holdfast",
    ],
    main = "disasters_test.py",
    tags = ["no-tsan"] + (["slow"] if part in ("Switchover", "Undo", "Zones") else []),
) for part in [
    "Drill",
    "Failover",
    "Switchover",
    "Undo",
    "Zones",
]]

holdfast_python_test(
    name = "production_test",
    size = "large",
    srcs = [
        "machines.py",
        "reader.py",
        "//tests/api/readme:page.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//deploy/package:files",
        "//docs:operations.md",
        "//docs:production.md",
        "//docs:security.md",
        "//server:holdfast",
    ],
    main = "production_test.py",
    tags = ["no-tsan"],
)
