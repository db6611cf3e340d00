filegroup(
    name = "files",
    srcs = glob(["*"]),
    visibility = [
        "//tests/compat/package:__pkg__",
        "//tests/docs:__pkg__",
    ],
)
