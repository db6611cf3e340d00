load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "iron_node.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = data + ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name, data in {
    "api_test": [],
    # The lock file stands for node_modules, which has thousands of files.
    "clients_test": [
        "node/iron_mq_uses.js",
        "node/ironium_uses.js",
        "node/package-lock.json",
        "//tests/pypi",
    ],
    "crossings_test": [],
    "failover_test": [],
    "push_test": [],
    "tokens_test": [],
}.items()]
