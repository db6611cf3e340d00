"""Joined sources: the compiler gets a few large files instead of many small ones.

Most of the time for a small file goes into headers and templates, which every file repeats. All
named configurations therefore join the sources of each library. A build without a configuration
compiles each file alone, and so finds missing includes.
"""

JoinedInfo = provider(
    doc = "What a joined file was made from.",
    fields = {
        "sources": "list of File",
        "unit": "the name of their unit in the release binary; see release.bzl",
    },
)

JOINER = attr.label(default = Label("//tools/build:join_sources.py"), allow_single_file = True)

# One edit recompiles about this many files. With --define=large_units=on, all sources of a library
# go into its first unit, and the other units take only those whose names clash.
_FILES_IN_A_UNIT = 28

def join(ctx, names, places, headers):
    """Registers the action that joins sources, and returns the joined files.

    Args:
      ctx: of a rule that has JOINER as `_joiner`.
      names: the names of the joined files.
      places: for each source File, the index in `names` of the file that it belongs in.
      headers: Files whose names the sources must not hide.
    """
    outputs = [ctx.actions.declare_file(name) for name in names]
    arguments = ctx.actions.args()
    arguments.add_all(["-I", "-S", ctx.file._joiner] + outputs + ["--"])
    arguments.add_all(["%d:%s" % (place, file.path) for file, place in places.items()])
    ctx.actions.run(
        executable = "/usr/bin/python3",
        arguments = [arguments],
        inputs = [ctx.file._joiner] + places.keys() + headers,
        outputs = outputs,
        mnemonic = "JoinSources",
        progress_message = "Joining the sources of %s" % ctx.label,
    )
    return outputs

def _unit_count(sources):
    return (len(sources) + _FILES_IN_A_UNIT - 1) // _FILES_IN_A_UNIT

def _places_of(ctx, sources):
    """Returns the `places` of `join` for the sources of one library."""
    count = 1 if ctx.var.get("large_units") else _unit_count(sources)
    return {file: hash(file.basename) % count for file in sources}

def _joined_sources_impl(ctx):
    count = _unit_count(ctx.files.srcs) + ctx.attr.spare_units
    names = ["%s_%d.cc" % (ctx.label.name, i) for i in range(count)]
    places = _places_of(ctx, ctx.files.srcs)
    return [
        DefaultInfo(files = depset(join(ctx, names, places, ctx.files.hdrs))),
        JoinedInfo(sources = ctx.files.srcs, unit = ctx.attr.unit),
    ]

_joined_sources = rule(
    implementation = _joined_sources_impl,
    attrs = {
        "hdrs": attr.label_list(allow_files = True),
        "spare_units": attr.int(),
        "srcs": attr.label_list(allow_files = [".cc"]),
        "unit": attr.string(),
        "_joiner": JOINER,
    },
)

def joined_sources(name, srcs, optimize = False, **kwargs):
    """Returns the `srcs` for the C++ rule `name`: joined or not, as the configuration says.

    Args:
      name: the C++ rule.
      srcs: its .cc files.
      optimize: as in holdfast_library.
      **kwargs: hdrs, spare_units, unit and testonly, as in holdfast_library.
    """
    if not srcs:
        return []

    # .bazelrc looks for "_optimized" in the files' names.
    joined = name + ("_optimized" if optimize else "_joined")
    _joined_sources(name = joined, srcs = srcs, tags = ["manual"], **kwargs)
    return select({
        str(Label("//tools/build:joined")): [joined],
        "//conditions:default": srcs,
    })
