load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")
load(":holdfast_proto.bzl", "API_SOURCES")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_options = {
        "contract_test": {"data": glob(["testdata/*.golden"]) + [":descriptor_sets"]},
    },
    deps = ["@protobuf"],
)

filegroup(
    name = "descriptor_sets",
    srcs = [
        "//proto/google/rpc:rpc_descriptor_set.pb",
        "//proto/holdfast/auth/v1:auth_descriptor_set.pb",
        "//proto/holdfast/backup/v1:backup_descriptor_set.pb",
        "//proto/holdfast/basic/v1:basic_descriptor_set.pb",
        "//proto/holdfast/manage/v1:manage_descriptor_set.pb",
        "//proto/holdfast/peer/v1:peer_descriptor_set.pb",
        "//proto/holdfast/placement/v1:placement_descriptor_set.pb",
        "//proto/holdfast/push/v1:push_descriptor_set.pb",
        "//proto/holdfast/schedule/v1:schedule_descriptor_set.pb",
        "//proto/holdfast/v1:v1_descriptor_set.pb",
    ],
)

cc_binary(
    name = "contract_append",
    testonly = True,
    srcs = ["contract_append_main.cc"],
    deps = [
        ":proto",
        "@protobuf",
    ],
)

exports_files(["method_options.py"])

# Fails for a method without a permission.
genrule(
    name = "methods_header",
    srcs = API_SOURCES,
    outs = ["methods.h"],
    cmd = "PYTHONPATH=$$(dirname $(location methods_header.py))/.. " +
          "/usr/bin/python3 -B $(location methods_header.py) $(SRCS) >$@",
    tools = [
        "method_options.py",
        "methods_header.py",
    ],
)

cc_library(
    name = "methods",
    hdrs = ["methods.h"],
    deps = ["//proto/holdfast/v1"],
)

holdfast_python_test(
    name = "method_options_test",
    size = "small",
    srcs = [
        "method_options.py",
        "methods_header.py",
    ],
    data = API_SOURCES + ["//proto/google/rpc:sources"],
    main = "method_options_test.py",
)

holdfast_python_test(
    name = "python_methods_test",
    size = "small",
    srcs = ["method_options.py"],
    args = ["--check"],
    data = API_SOURCES + ["//client/python:holdfast_queue/_model/_methods.py"],
    main = "python_methods.py",
)

holdfast_python_test(
    name = "python_descriptors_test",
    size = "small",
    args = ["--check"],
    data = API_SOURCES + [
        "//client/python:holdfast_queue/protocol.binpb",
        "//proto/google/rpc:sources",
    ],
    main = "python_descriptors.py",
)

# Puts this folder on the include path, so that "holdfast/v1/job.pb.h" is found: generated code
# includes what its .proto file imports by that path.
cc_library(
    name = "include_root",
    includes = ["."],
)
