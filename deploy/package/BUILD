filegroup(
    name = "files",
    srcs = glob(["*"]),
    visibility = ["//tests/compat/package:__pkg__"],
)
