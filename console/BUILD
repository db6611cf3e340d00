load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

genrule(
    name = "embed",
    srcs = glob(["web/**/*." + suffix for suffix in [
        "css",
        "html",
        "js",
        "svg",
    ]]),
    outs = ["console_files.cc"],
    cmd = "/usr/bin/python3 $(location embed.py) $@ $(SRCS)",
    tools = ["embed.py"],
)

cc_library(
    name = "files",
    srcs = ["console_files.cc"],
    hdrs = ["console_files.h"],
)

cc_library(
    name = "console",
    srcs = ["console.cc"],
    hdrs = ["console.h"],
    deps = [
        ":files",
        "//server/frontend/http:http_message",
    ],
)

filegroup(
    name = "sources",
    srcs = ["package.json"] + glob(["web/**"]),
)
