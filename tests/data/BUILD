load("//tools/build:python.bzl", "holdfast_python_test")

# Data directories of every released feature level (tools/record-data), opened by this build.
holdfast_python_test(
    name = "recorded_test",
    size = "large",
    srcs = [
        "beanstalk.py",
        "json_node.py",
        "receiver.py",
        "recording.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"] + glob(["level*/**"]),
    main = "recorded_test.py",
    # The nodes run with libfaketime.
    tags = [
        "no-tsan",
        "preloads",
    ],
)

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "beanstalk.py",
        "json_node.py",
        "placed.py",
        "receiver.py",
        "recording.py",
        "secured.py",
        "standbys.py",
        "//proto/holdfast/basic/v1:sources",
        "//tests/api/contract:helpers",
    ] + glob(["features/*.py"]),
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"] + glob(["level*/**"]),
    main = name + ".py",
    # The nodes run with libfaketime. The recordings name a subscriber at a fixed address, so two
    # runs at once need separate networks.
    tags = [
        "block-network",
        "no-tsan",
        "preloads",
    ],
) for name in [
    "features_test",
    "waits_test",
]]

exports_files(
    [
        "level5/killed.tar.xz",
        "level6/killed.tar.xz",
        "level7/killed.tar.xz",
        "level9/killed.tar.xz",
    ],
    visibility = [
        "//tests/api/basic:__pkg__",
        "//tests/api/contract:__pkg__",
        "//tests/api/security:__pkg__",
        "//tests/api/warnings:__pkg__",
        "//tests/compat/iron:__pkg__",
        "//tests/compat/sqs:__pkg__",
        "//tests/console:__pkg__",
    ],
)
