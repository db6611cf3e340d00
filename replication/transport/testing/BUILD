package(
    default_testonly = True,
    default_visibility = ["//replication:__subpackages__"],
)

cc_library(
    name = "test_node",
    srcs = ["test_node.cc"],
    hdrs = [
        "test_node.h",
        "thread_executor.h",
    ],
    deps = [
        "//base:executor",
        "//base:pure",
        "//replication/raft:types",
        "//replication/transport:peer_transport",
        "//replication/transport:peer_transport_interface",
        "//replication/transport:wire",
        "//rpc",
        "//rpc:library_service",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "held_resolver",
    hdrs = ["held_resolver.h"],
    deps = [
        "//replication/transport:address_book",
        "@absl//:base",
        "@absl//:status",
        "@absl//:synchronization",
    ],
)

cc_library(
    name = "raw_peer",
    srcs = ["raw_peer.cc"],
    hdrs = ["raw_peer.h"],
    deps = [
        "//proto/holdfast/peer/v1:peer",
        "//replication/transport:streams",
        "@grpc//:grpc++",
    ],
)
