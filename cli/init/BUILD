load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//cli:__pkg__"])

holdfast_package(
    exclude = ["starters.h"],
    unit = "cold",
    deps = [
        ":files",
        "//base",
        "@absl",
        "@cli11",
    ],
)

filegroup(
    name = "projects",
    srcs = glob(
        ["starters/**"],
        exclude = ["**/*.pyc"],
    ),
)

genrule(
    name = "embed",
    srcs = [
        ":projects",
        "//client:go/go.mod",
        "//client:java/pom.xml",
    ],
    outs = ["starters.cc"],
    cmd = "/usr/bin/python3 $(location embed.py) $(locations :projects) >$@",
    tools = ["embed.py"],
)

cc_library(
    name = "files",
    srcs = ["starters.cc"],
    hdrs = ["starters.h"],
)
