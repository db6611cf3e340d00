load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/tls:files_test",
        "//tests/docs:production_test",
    ],
    exclude = ["bill_of_materials.h"],
    unit = "cold",
    deps = [
        ":bill_of_materials",
        "//base",
        "//base:monotonic_time",
        "//base:private_files",
        "//cli",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/v1",
        "//queue",
        "//server/auth",
        "//server/cluster/data_dir",
        "//server/cluster/status",
        "//server/config",
        "//server/net/tls",
        "//server/services/backup",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)

# dpkg's status is an input, so that the list follows an upgrade of a package.
genrule(
    name = "bill_of_materials_source",
    srcs = [
        "//:tools/packages.txt",
        "@dpkg//:status",
    ],
    outs = ["bill_of_materials_data.cc"],
    cmd = "/usr/bin/python3 $(location bill_of_materials.py) $(SRCS) >$@",
    tools = ["bill_of_materials.py"],
)

cc_library(
    name = "bill_of_materials",
    srcs = ["bill_of_materials_data.cc"],
    hdrs = ["bill_of_materials.h"],
)
