load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "membership",
    srcs = ["membership.cc"],
    hdrs = ["membership.h"],
    deps = [
        "//base:pure",
        "//queue",
        "//replication/node:group",
        "//replication/transport:wire",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

cc_test(
    name = "membership_test",
    size = "small",
    srcs = ["membership_test.cc"],
    deps = [
        ":membership",
        "//base:pure",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "members_codec",
    srcs = ["members_codec.cc"],
    hdrs = ["members_codec.h"],
    deps = [
        ":membership",
        "//base:pure",
        "@absl//:status",
        "@absl//:strings",
        "@nlohmann_json//:json",
    ],
)

cc_library(
    name = "known_members",
    srcs = ["known_members.cc"],
    hdrs = ["known_members.h"],
    deps = [
        ":members_codec",
        ":membership",
        "//base:status_macros",
        "//server/data_dir",
        "@absl//:status",
    ],
)

cc_library(
    name = "recovery",
    srcs = ["recovery.cc"],
    hdrs = ["recovery.h"],
    deps = [
        ":members_codec",
        ":membership",
        "//base:pure",
        "//base:status_macros",
        "//replication/node:group",
        "//replication/raft:types",
        "//server/codec:command_codec",
        "//server/codec:entry_codec",
        "//server/node:node_engine",
        "//server/shard/overlay:cold_reader",
        "//storage:log_store",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

cc_test(
    name = "recovery_test",
    size = "small",
    srcs = ["recovery_test.cc"],
    deps = [
        ":members_codec",
        ":membership",
        ":recovery",
        "//base:pure",
        "//replication/node:group",
        "//replication/raft:types",
        "//server/codec:entry_codec",
        "//server/codec:payload_codec",
        "//server/node:node_engine",
        "//storage/faulty:faulty_state_store",
        "//storage/memory_log:memory_log_store",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "outbox",
    srcs = ["outbox.cc"],
    hdrs = ["outbox.h"],
    deps = [
        "//base:pure",
        "//replication/raft:types",
        "//replication/transport:wire",
        "@absl//:functional",
    ],
)

cc_test(
    name = "outbox_test",
    size = "small",
    srcs = ["outbox_test.cc"],
    deps = [
        ":outbox",
        "//base:pure",
        "//replication/raft:types",
        "//replication/transport:wire",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "member_change",
    srcs = ["member_change.cc"],
    hdrs = ["member_change.h"],
    deps = [
        ":membership",
        "//base:pure",
        "//base:status_macros",
        "//server/config:member_address",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "admin",
    srcs = [
        "cluster_admin.cc",
        "cluster_service.cc",
        "feature_upgrade.cc",
    ],
    hdrs = [
        "cluster_admin.h",
        "cluster_service.h",
        "feature_upgrade.h",
    ],
    deps = [
        ":cluster_node",
        ":member_change",
        ":members_codec",
        ":membership",
        ":status",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/transport:wire",
        "//rpc",
        "//server/answer:failure",
        "//server/config:address",
        "//server/config:member_address",
        "//server/engine:engine_interface",
        "//server/node:node_engine",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@protobuf",
    ],
)

cc_library(
    name = "node_channel",
    srcs = ["node_channel.cc"],
    hdrs = ["node_channel.h"],
    deps = [
        "//base:status_macros",
        "//replication/transport:address_book",
        "@absl//:status",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "dns_resolver",
    srcs = ["dns_resolver.cc"],
    hdrs = ["dns_resolver.h"],
    deps = [
        "//base:pure",
        "//replication/transport:address_book",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",  # c-ares comes with it
    ],
)

cc_test(
    name = "dns_resolver_test",
    size = "small",
    srcs = ["dns_resolver_test.cc"],
    deps = [
        ":dns_resolver",
        "//base:pure",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "wait_notice",
    hdrs = ["wait_notice.h"],
    deps = [
        "//base:monotonic_time",
        "@absl//:time",
    ],
)

cc_library(
    name = "clock_offset",
    srcs = ["clock_offset.cc"],
    hdrs = ["clock_offset.h"],
    deps = [
        "//base:pure",
        "@absl//:strings",
    ],
)

cc_test(
    name = "clock_offset_test",
    size = "small",
    srcs = ["clock_offset_test.cc"],
    deps = [
        ":clock_offset",
        "//base:pure",
        "@gtest//:gtest_main",
    ],
)

# What nodes say of themselves, and what follows.
cc_library(
    name = "status",
    srcs = [
        "client_counts.cc",
        "cluster_monitor.cc",
        "cluster_status.cc",
        "node_report.cc",
        "state_watch.cc",
    ],
    hdrs = [
        "client_counts.h",
        "cluster_monitor.h",
        "cluster_status.h",
        "node_report.h",
        "state_watch.h",
    ],
    deps = [
        ":clock_offset",
        ":cluster_node",
        ":disk_reserve",
        ":members_codec",
        ":membership",
        ":node_channel",
        "//base:disk_space",
        "//base:executor",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/frontend/beanstalk:client_totals",
        "//server/net:event_loop",
        "@absl//:base",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_test(
    name = "cluster_monitor_test",
    size = "small",
    srcs = ["cluster_monitor_test.cc"],
    deps = [
        ":clock_offset",
        ":members_codec",
        ":membership",
        ":status",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//server/net:event_loop",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "client_counts_test",
    size = "small",
    srcs = ["client_counts_test.cc"],
    deps = [
        ":membership",
        ":status",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "state_watch_test",
    size = "small",
    srcs = ["state_watch_test.cc"],
    deps = [
        ":status",
        "//proto/holdfast/v1",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cluster_status_test",
    size = "small",
    srcs = ["cluster_status_test.cc"],
    deps = [
        ":status",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "join",
    srcs = ["join.cc"],
    hdrs = ["join.h"],
    deps = [
        ":members_codec",
        ":node_channel",
        ":wait_notice",
        "//base:grpc_deadline",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/peer/v1:peer",
        "//replication/transport:address_book",
        "//server/data_dir",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "snapshots",
    srcs = [
        "snapshot_receiver.cc",
        "snapshot_sender.cc",
        "snapshot_wire.cc",
    ],
    hdrs = [
        "snapshot_receiver.h",
        "snapshot_sender.h",
        "snapshot_wire.h",
    ],
    deps = [
        "//base:executor",
        "//base:pure",
        "//replication/node:group",
        "//replication/node:state_machine",
        "//replication/raft",
        "//replication/raft:types",
        "//replication/transport:wire",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "cluster_node",
    srcs = [
        "cluster_node.cc",
        "leader_balancer.cc",
        "leader_duties.cc",
        "leader_placement.cc",
        "member_reconciler.cc",
        "peer_loop.cc",
        "quorum_reporter.cc",
        "quorum_watch.cc",
        "reconciler.cc",
        "replica_progress.cc",
    ],
    hdrs = [
        "cluster_node.h",
        "leader_balancer.h",
        "leader_duties.h",
        "leader_placement.h",
        "member_reconciler.h",
        "peer_liveness.h",
        "peer_loop.h",
        "quorum_reporter.h",
        "quorum_watch.h",
        "reconciler.h",
        "replica_progress.h",
        "replicas_in_use.h",
    ],
    deps = [
        ":members_codec",
        ":membership",
        ":outbox",
        ":snapshots",
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//queue",
        "//replication/node:group",
        "//replication/node:state_machine",
        "//replication/raft",
        "//replication/raft:types",
        "//replication/transport:peer_transport",
        "//replication/transport:peer_transport_interface",
        "//replication/transport:wire",
        "//server/node:node_engine",
        "//server/routing:leader_table",
        "//server/routing:router",
        "//server/routing/forward:forward_server",
        "//server/shard",
        "@absl//:base",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "disk_reserve",
    srcs = ["disk_reserve.cc"],
    hdrs = ["disk_reserve.h"],
    deps = [
        "//base:disk_space",
        "//proto/holdfast/v1",
        "@absl//:strings",
    ],
)

cc_test(
    name = "disk_reserve_test",
    size = "small",
    srcs = ["disk_reserve_test.cc"],
    deps = [
        ":disk_reserve",
        "//base:disk_space",
        "//proto/holdfast/v1",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "early_server",
    srcs = ["early_server.cc"],
    hdrs = ["early_server.h"],
    deps = [
        "//base:status_macros",
        "//rpc",
        "//rpc:standard_services",
        "//server/answer:failure",
        "//server/frontend/http2",
        "@absl//:status",
        "@absl//:time",
    ],
)

cc_library(
    name = "missing_disk",
    srcs = ["missing_disk.cc"],
    hdrs = ["missing_disk.h"],
    deps = [
        ":early_server",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/peer/v1:peer",
        "//replication/transport:greeting",
        "//rpc",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_test(
    name = "missing_disk_test",
    size = "small",
    srcs = ["missing_disk_test.cc"],
    deps = [
        ":missing_disk",
        "//base:pure",
        "//base/testing:free_address",
        "//proto/holdfast/peer/v1:peer",
        "//replication/transport:greeting",
        "//replication/transport:wire",
        "@absl//:status",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "disk_copy",
    srcs = ["disk_copy.cc"],
    hdrs = ["disk_copy.h"],
    deps = [
        ":node_channel",
        "//base:grpc_deadline",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_test(
    name = "disk_copy_test",
    size = "small",
    srcs = ["disk_copy_test.cc"],
    deps = [
        ":disk_copy",
        ":early_server",
        "//base:pure",
        "//base/testing:free_address",
        "//proto/holdfast/peer/v1:peer",
        "//rpc",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "bootstrap",
    srcs = ["bootstrap.cc"],
    hdrs = ["bootstrap.h"],
    deps = [
        ":early_server",
        ":node_channel",
        ":wait_notice",
        "//base:grpc_deadline",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/peer/v1:peer",
        "//replication/transport:address_book",
        "//rpc",
        "//server/answer:failure",
        "//server/config:serve_config",
        "//server/data_dir",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_test(
    name = "bootstrap_test",
    size = "small",
    srcs = ["bootstrap_test.cc"],
    deps = [
        ":bootstrap",
        ":early_server",
        "//base:pure",
        "//base/testing:free_address",
        "//server/config:serve_config",
        "//server/data_dir",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "join_test",
    size = "small",
    srcs = ["join_test.cc"],
    deps = [
        ":bootstrap",
        ":early_server",
        ":join",
        ":members_codec",
        ":membership",
        "//base:pure",
        "//base/testing:free_address",
        "//server/data_dir",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "members_codec_test",
    size = "small",
    srcs = ["members_codec_test.cc"],
    deps = [
        ":members_codec",
        ":membership",
        "//base:pure",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "members_codec_fuzz",
    srcs = ["members_codec_fuzz.cc"],
    corpus = "testdata/members_corpus",
    deps = [
        ":members_codec",
        "//base:pure",
    ],
)

cc_test(
    name = "member_change_test",
    size = "small",
    srcs = ["member_change_test.cc"],
    deps = [
        ":member_change",
        ":membership",
        "//base:pure",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "reconciler_test",
    size = "small",
    srcs = ["reconciler_test.cc"],
    deps = [
        ":cluster_node",
        ":membership",
        "//base:pure",
        "//replication/raft",
        "//replication/raft:types",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "snapshot_wire_test",
    size = "small",
    srcs = ["snapshot_wire_test.cc"],
    deps = [
        ":snapshots",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "snapshot_transfer_test",
    size = "small",
    srcs = ["snapshot_transfer_test.cc"],
    deps = [
        ":snapshots",
        "//base:pure",
        "//base/testing:simulated_executor",
        "//replication/node:state_machine",
        "//replication/raft",
        "//replication/raft:types",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

[cc_test(
    name = name,
    size = "small",
    srcs = [name + ".cc"],
    deps = [
        ":cluster_node",
        "//base:pure",
        "//replication/raft",
        "@gtest//:gtest_main",
    ],
) for name in [
    "leader_balancer_test",
    "peer_liveness_test",
    "quorum_watch_test",
]]

cc_test(
    name = "peer_loop_test",
    size = "small",
    srcs = ["peer_loop_test.cc"],
    deps = [
        ":cluster_node",
        "//base:pure",
        "//base/testing:simulated_executor",
        "//replication/transport:peer_transport_interface",
        "//server/routing/forward:forward_server",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "snapshot_wire_fuzz",
    srcs = ["snapshot_wire_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":snapshots",
        "//base:pure",
    ],
)

cc_test(
    name = "routing_test",
    size = "medium",
    srcs = ["routing_test.cc"],
    deps = [
        "//server/cluster/testing:test_cluster",
        "//server/codec:payload_codec",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cluster_test",
    size = "medium",
    srcs = ["cluster_test.cc"],
    deps = [
        ":cluster_node",
        ":membership",
        "//base:monotonic_time",
        "//server/cluster/testing:test_cluster",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)
