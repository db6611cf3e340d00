load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["cutting_proxy.py"])

holdfast_python_test(
    name = "resets_test",
    size = "medium",
    srcs = [
        "cutting_proxy.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "resets_test.py",
    tags = ["no-tsan"],
)

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "proxied_cluster.py",
        "recipes.py",
        "waiting_client.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"] + cases,
    data = [
        "//base/warnings:table.toml",
        "//docs:proxies.md",
        "//docs:sqs.md",
        "//server:holdfast",
    ],
    main = "proxies_test.py",
    tags = ["no-tsan"] + tags,
) for name, cases, tags in [
    (
        "proxies_test",
        [
            "Nginx",
            "Haproxy",
            "Placed",
            "Sqs",
        ],
        [],
    ),
    (
        "patience_test",
        ["Patience"],
        ["slow"],
    ),
]]
