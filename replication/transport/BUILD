load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

# The bytes of a stream, without gRPC.
cc_library(
    name = "wire",
    srcs = [
        "frame_format.cc",
        "frame_reader.cc",
        "message_codec.cc",
        "send_queue.cc",
    ],
    hdrs = [
        "frame_format.h",
        "frame_reader.h",
        "message_codec.h",
        "peer_types.h",
        "record.h",
        "send_queue.h",
    ],
    deps = [
        "//base:crc32c",
        "//base:pure",
        "//base:status_macros",
        "//replication/raft:types",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:types",
    ],
)

# Where the names of other nodes lead.
cc_library(
    name = "address_book",
    srcs = ["address_book.cc"],
    hdrs = [
        "address_book.h",
        "name_resolver.h",
        "secure_dialer.h",
    ],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "@absl//:base",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_test(
    name = "address_book_test",
    size = "small",
    srcs = ["address_book_test.cc"],
    deps = [
        ":address_book",
        "//replication/transport/testing:held_resolver",
        "@absl//:status",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "names_test",
    size = "medium",
    srcs = ["names_test.cc"],
    deps = [
        ":address_book",
        ":peer_transport_interface",
        ":wire",
        "//replication/transport/testing:held_resolver",
        "//replication/transport/testing:test_node",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

# Who may speak to whom.
cc_library(
    name = "greeting",
    srcs = ["greeting.cc"],
    hdrs = ["greeting.h"],
    deps = [
        ":wire",
        "//proto/google/rpc",
        "//proto/holdfast/peer/v1:peer",
        "@absl//:strings",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "streams",
    srcs = [
        "byte_buffer.cc",
        "channels.cc",
        "client_stream.cc",
        "dispatcher.cc",
        "inbound_stream.cc",
        "outbound_link.cc",
        "peer.cc",
        "transport_core.cc",
    ],
    hdrs = [
        "byte_buffer.h",
        "channels.h",
        "client_stream.h",
        "dispatcher.h",
        "inbound_stream.h",
        "outbound_link.h",
        "peer.h",
        "stream_count.h",
        "stream_kind.h",
        "transport_core.h",
    ],
    visibility = ["//replication/transport:__subpackages__"],
    deps = [
        ":address_book",
        ":greeting",
        ":peer_transport_interface",
        ":wire",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//proto/google/rpc",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft:types",
        "//rpc",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "peer_transport_interface",
    hdrs = ["peer_transport.h"],
    deps = [
        ":wire",
        "//base:executor",
        "//base:pure",
        "@absl//:functional",
        "@absl//:status",
    ],
)

cc_library(
    name = "peer_transport",
    srcs = ["peer_transport.cc"],
    deps = [
        ":peer_transport_interface",
        ":streams",
        ":wire",
        "//base:pure",
        "//rpc",
    ],
)

cc_test(
    name = "peer_transport_test",
    size = "medium",
    srcs = ["peer_transport_test.cc"],
    deps = [
        ":peer_transport",
        ":peer_transport_interface",
        ":wire",
        "//base:pure",
        "//replication/raft:types",
        "//replication/transport/testing:test_node",
        "@absl//:synchronization",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "frame_test",
    size = "small",
    srcs = ["frame_test.cc"],
    deps = [
        ":wire",
        "//base:crc32c",
        "//base:pure",
        "@absl//:status",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "greeting_test",
    size = "medium",
    srcs = ["greeting_test.cc"],
    deps = [
        ":greeting",
        ":peer_transport_interface",
        ":streams",
        ":wire",
        "//base:crc32c",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft:types",
        "//replication/transport/testing:raw_peer",
        "//replication/transport/testing:test_node",
        "@absl//:status",
        "@grpc//:grpc++",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "overload_test",
    size = "medium",
    srcs = ["overload_test.cc"],
    deps = [
        ":greeting",
        ":peer_transport_interface",
        ":streams",
        ":wire",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft:types",
        "//replication/transport/testing:raw_peer",
        "//replication/transport/testing:test_node",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "message_codec_test",
    size = "small",
    srcs = ["message_codec_test.cc"],
    data = ["testdata/golden_v1.txt"],
    deps = [
        ":wire",
        "//base:pure",
        "//replication/raft:types",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "frame_fuzz",
    srcs = ["frame_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":wire",
        "//base:pure",
    ],
)

cc_binary(
    name = "transport_bench",
    testonly = True,
    srcs = ["transport_bench.cc"],
    tags = ["manual"],
    deps = [
        ":peer_transport_interface",
        ":streams",
        ":wire",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft:types",
        "//replication/transport/testing:test_node",
        "@absl//:synchronization",
        "@benchmark",
        "@grpc//:grpc++",
    ],
)
