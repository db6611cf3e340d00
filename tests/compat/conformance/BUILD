load("//tools/build:python.bzl", "holdfast_python_test")

_CONVERSATIONS = glob(["beanstalk/*.txt"])

holdfast_python_test(
    name = "conversation_test",
    size = "small",
    srcs = ["conversation.py"],
    main = "conversation_test.py",
)

# That the conversations are right.
holdfast_python_test(
    name = "beanstalkd_test",
    size = "medium",
    srcs = [
        "conversation.py",
        "//tests/harness:python",
    ],
    args = [
        package_name() + "/beanstalk",
        "beanstalkd",
    ],
    data = _CONVERSATIONS,
    main = "run.py",
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "conversation.py",
        "//tests/harness:python",
    ],
    args = [
        package_name() + "/beanstalk",
        mode,
        "$(rootpath //server:holdfast)",
    ] + flags,
    data = _CONVERSATIONS + ["//server:holdfast"],
    main = "run.py",
) for name, mode, flags in [
    # Order and ids are exactly beanstalkd's within a shard.
    ("holdfast_test", "holdfast", ["--shards=1"]),
    ("cluster_test", "cluster", ["--shards=1"]),
    ("dropin_test", "dropin", []),
    ("dropin_kept_test", "dropin", ["-f0", "-b", "{folder}"]),
]]

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "binlogs.py",
        "conversation.py",
        "run.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
) for name in [
    "import_test",
    "takeover_test",
]]

holdfast_python_test(
    name = "dropin_process_test",
    size = "medium",
    srcs = [
        "conversation.py",
        "run.py",
        "//tests/harness:python",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        "$(rootpath //tests/support/powercut:libpowercut.so)",
        "$(rootpath //tests/support/powercut:powercut_restore)",
    ],
    data = [
        "//server:holdfast",
        "//tests/support/powercut:libpowercut.so",
        "//tests/support/powercut:powercut_restore",
    ],
    main = "dropin_process_test.py",
)
