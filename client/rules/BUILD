filegroup(
    name = "cases",
    srcs = glob(["*.txt"]),
    visibility = ["//tests:__subpackages__"],
)
