load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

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

cc_library(
    name = "security_commands",
    srcs = ["security_commands.cc"],
    hdrs = ["security_commands.h"],
    deps = [
        ":bill_of_materials",
        "//base:text",
        "//base:version",
        "//client/cli",
        "//server/tls:authority",
        "@absl//:status",
        "@absl//:time",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)
