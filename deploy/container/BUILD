filegroup(
    name = "files",
    srcs = glob(["*"]),
    visibility = ["//tests/package:__pkg__"],
)
