load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "provider.py",
        "secured.py",
        "//tests/api/http:node",
        "//tests/api/tls:tls_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "matrix.md",
        "//docs:identity-providers.md",
        "//proto/holdfast/auth/v1:auth_descriptor_set.pb",
        "//proto/holdfast/backup/v1:backup_descriptor_set.pb",
        "//proto/holdfast/basic/v1:basic_descriptor_set.pb",
        "//proto/holdfast/manage/v1:manage_descriptor_set.pb",
        "//proto/holdfast/peer/v1:peer_descriptor_set.pb",
        "//proto/holdfast/placement/v1:placement_descriptor_set.pb",
        "//proto/holdfast/push/v1:push_descriptor_set.pb",
        "//proto/holdfast/schedule/v1:schedule_descriptor_set.pb",
        "//proto/holdfast/v1:v1_descriptor_set.pb",
        "//server:holdfast",
    ],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "basic_test",
    "children_test",
    "discovery_test",
    "edits_test",
    "expiry_test",
    "follow_ups_test",
    "history_test",
    "identities_test",
    "keys_test",
    "matrix_test",
    "pending_test",
    "placed_test",
    "providers_test",
    "push_test",
    "revocation_test",
    "steps_test",
    "tenants_test",
    "token_files_test",
]]

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "sqs_keyed.py",
        "//tests/compat/sqs:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "sqs_port_test",
    "sqs_test",
]]

holdfast_python_test(
    name = "walkthrough_test",
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//base/warnings:table.toml",
        "//client/node:sources",
        "//client/python:sources",
        "//docs:security.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
    ],
    main = "walkthrough_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "node_files_test",
    size = "medium",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "node_files_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "remembered_test",
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//tests/data:level5/killed.tar.xz",
    ],
    main = "remembered_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "defaults_test",
    size = "medium",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//tests/data:level9/killed.tar.xz",
    ],
    main = "defaults_test.py",
    tags = ["no-tsan"],
)
