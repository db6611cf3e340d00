"""Joined sources: the release binary is compiled from a few large files.

Most of the time of a clean build goes into headers, which every source includes again. With
--config=opt //server:holdfast is therefore made of joined files; tests use the libraries.
"""

# Joined files of one group at most.
_FILES = 8

def release_sources(exclude = []):
    """Declares :release_sources, what a package gives to the release binary.

    Args:
      exclude: sources that only tests use, beside *_test.cc, *_fuzz.cc and *_bench.cc.
    """
    native.filegroup(
        name = "release_sources",
        srcs = native.glob(
            ["*.cc", "*.h"],
            exclude = ["*_test.cc", "*_fuzz.cc", "*_bench.cc"] + exclude,
        ),
        visibility = ["//server:__pkg__"],
    )

def joined_sources(name, groups, deps):
    """Declares the files to compile, and :NAME_headers, which they need.

    Args:
      name: a filegroup.
      groups: lists of packages with :release_sources, by a name for their files. The sources of one
        group are joined, so they should include much the same libraries. A source that a
        list names by its path leaves the group of its package.
      deps: libraries that are not joined.
    """
    moved = [path for paths in groups.values() for path in paths if path.endswith(".cc")]
    labels = {
        group: ["//%s:release_sources" % folder for folder in folders if folder not in moved]
        for group, folders in groups.items()
    }
    everything = [label for group in labels.values() for label in group]
    outs = []
    for group, sources in labels.items():
        parts = ["%s/%s_%d.cc" % (name, group, i) for i in range(_FILES)]
        native.genrule(
            name = "%s_%s" % (name, group),
            srcs = everything,  # The headers of other groups are read too.
            outs = parts,
            cmd = "/usr/bin/python3 $(location //tools/build:join_sources.py) $(OUTS) -- " +
                  " ".join(["$(locations %s)" % label for label in sources] +
                           [path if path in groups[group] else "-" + path for path in moved]),
            tools = ["//tools/build:join_sources.py"],
        )
        outs += parts
    native.filegroup(
        name = name,
        srcs = outs,
    )
    native.cc_library(
        name = name + "_headers",
        textual_hdrs = everything,
        deps = deps,
    )
