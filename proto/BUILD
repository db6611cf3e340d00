package(default_visibility = ["//visibility:public"])

# Puts this folder on the include path, so that "holdfast/v1/job.pb.h" is found: generated code
# includes what its .proto file imports by that path.
cc_library(
    name = "include_root",
    includes = ["."],
)

cc_library(
    name = "contract",
    testonly = True,
    srcs = ["contract.cc"],
    hdrs = ["contract.h"],
    deps = ["@protobuf"],
)

cc_test(
    name = "contract_test",
    size = "small",
    srcs = ["contract_test.cc"],
    data = glob(["testdata/*.golden"]) + [
        "//proto/google/rpc:rpc_descriptor_set.pb",
        "//proto/holdfast/backup/v1:backup_descriptor_set.pb",
        "//proto/holdfast/peer/v1:peer_descriptor_set.pb",
        "//proto/holdfast/auth/v1:auth_descriptor_set.pb",
        "//proto/holdfast/manage/v1:manage_descriptor_set.pb",
        "//proto/holdfast/schedule/v1:schedule_descriptor_set.pb",
        "//proto/holdfast/v1:v1_descriptor_set.pb",
    ],
    deps = [
        ":contract",
        "@gtest",
        "@gtest//:gtest_main",
        "@protobuf",
    ],
)
