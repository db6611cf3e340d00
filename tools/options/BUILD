package(default_visibility = ["//tests:__subpackages__"])

# table.py and what it reads.
filegroup(
    name = "table",
    srcs = [
        "table.py",
        "//proto/holdfast/v1:sources",
        "//queue:option_sources",
    ],
)
