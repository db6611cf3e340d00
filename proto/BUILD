load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_options = {
        "contract_test": {
            "data": glob(["testdata/*.golden"]) + [
                "//proto/google/rpc:rpc_descriptor_set.pb",
                "//proto/holdfast/backup/v1:backup_descriptor_set.pb",
                "//proto/holdfast/peer/v1:peer_descriptor_set.pb",
                "//proto/holdfast/auth/v1:auth_descriptor_set.pb",
                "//proto/holdfast/manage/v1:manage_descriptor_set.pb",
                "//proto/holdfast/schedule/v1:schedule_descriptor_set.pb",
                "//proto/holdfast/v1:v1_descriptor_set.pb",
            ],
        },
    },
    deps = ["@protobuf"],
)

# Puts this folder on the include path, so that "holdfast/v1/job.pb.h" is found: generated code
# includes what its .proto file imports by that path.
cc_library(
    name = "include_root",
    includes = ["."],
)
