load("//tools/build:server_test.bzl", "server_aware_test")

filegroup(
    name = "sources",
    srcs = glob([
        "*.js",
        "*.json",
    ]) + [
        "//console:sources",
        "//docs:openapi.json",
        "//tests/harness:javascript",
    ],
)

sh_test(
    name = "lint_test",
    size = "medium",
    srcs = ["run.sh"],
    args = ["lint"],
    data = [":sources"],
    tags = ["no-tsan"],
)

server_aware_test(
    name = "browser_test",
    size = "medium",
    timeout = "long",
    srcs = ["run.sh"],
    args = [
        "test",
        "$(rootpath //server:holdfast)",
    ],
    data = [
        ":sources",
        "//server:holdfast",
    ],
    tags = [
        "no-tsan",
        "slow",
    ],
)
