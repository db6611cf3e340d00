load("//tools/build:python.bzl", "holdfast_python_test")

# All these tests open the recordings of every released feature level (tools/record-data).
SHARED = [
    "beanstalk.py",
    "json_node.py",
    "old_data.py",
    "receiver.py",
    "recorded_cluster.py",
    "recording.py",
    "//tests/api/contract:helpers",
]

FEATURES = [
    "placed.py",
    "secured.py",
    "standbys.py",
    "//proto/holdfast/basic/v1:sources",
] + glob(["features/*.py"])

LIBFAULTS = ["//tests/support/powercut:libfaults.so"]

[holdfast_python_test(
    name = name,
    size = "large",
    timeout = "eternal" if name.startswith("raise") else "long",
    srcs = SHARED + srcs,
    args = ["$(rootpath %s)" % program for program in ["//server:holdfast"] + libraries],
    data = ["//server:holdfast"] + libraries + glob(["level*/**"]),
    main = name + ".py",
    # The nodes run with libfaketime. The recordings name their members and a subscriber at fixed
    # addresses, so two runs at once need separate networks.
    tags = [
        "block-network",
        "no-tsan",
        "preloads",
    ],
) for name, srcs, libraries in [
    ("features_test", FEATURES, []),
    ("raise_features_test", FEATURES + ["features_test.py"], LIBFAULTS),
    ("raise_test", [], LIBFAULTS),
    ("recorded_test", [], []),
    ("waits_test", FEATURES, []),
]]

exports_files(
    [
        "level5/killed.tar.xz",
        "level9/killed.tar.xz",
    ],
    visibility = [
        "//tests/api/basic:__pkg__",
        "//tests/api/security:__pkg__",
        "//tests/api/warnings:__pkg__",
    ],
)
