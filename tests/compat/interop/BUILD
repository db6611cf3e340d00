load("//tools/build:python.bzl", "holdfast_python_test")

# What tools/setup has installed.
filegroup(
    name = "node",
    srcs = ["node/uses.js"] + glob(["node/node_modules/**"]),
)

# Each against the original too, which shows that it is the clients' tests that fail.
[holdfast_python_test(
    name = suite + "_" + server + "_test",
    size = "medium",
    srcs = ["//tests/harness:python"],
    args = [suite] + command,
    data = data + [
        "beaneater_uses.rb",
        ":node",
    ],
    main = "clients_test.py",
    # A network of its own: the port is built into the clients' tests.
    tags = ["block-network"],
) for suite in [
    "fivebeans",
    "jackd",
    "node_uses",
    "nodestalker",
    "ruby_uses",
] for server, command, data in [
    ("beanstalkd", ["/usr/bin/beanstalkd"], []),
    (
        "holdfast",
        [
            "$(rootpath //server:holdfast)",
            "beanstalkd",
        ],
        ["//server:holdfast"],
    ),
]]
