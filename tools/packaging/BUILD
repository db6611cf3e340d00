filegroup(
    name = "files",
    srcs = glob(["*.py"]),
    visibility = ["//tests/package:__pkg__"],
)
