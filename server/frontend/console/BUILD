load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/console:browser_test"],
    exclude = ["console_files.h"],
    unit = "cold",
    deps = [
        ":files",
        "//server/net/http",
    ],
)

genrule(
    name = "embed",
    srcs = ["//console:web"],
    outs = ["console_files.cc"],
    cmd = "/usr/bin/python3 $(location embed.py) $@ $(SRCS)",
    tools = ["embed.py"],
)

cc_library(
    name = "files",
    srcs = ["console_files.cc"],
    hdrs = ["console_files.h"],
)
