"""The release binary, compiled from a few units that each span several packages.

Large units let gcc inline across packages, and parse the libraries' headers only a few times. The
sources come from the libraries that the binary depends on, so there is no second list of them.
Each library names its unit.
"""

load(":joined.bzl", "JOINER", "JoinedInfo", "join")

# The sources of a unit should include much the same libraries, and have some 10,000 lines: gcc
# compiles those in about a minute, with under 3 GB of memory.
#
# .bazelrc optimizes the "cold" units less, so no code on the path of a job may be in them. They
# come last, because the linker keeps the first copy of a template.
_UNITS = [
    "machine",
    "log",
    "node",
    "api",
    "cluster",
    "client",
    "proto",
    "cold",
    "cold_proto",
]

_Libraries = provider(
    doc = "The libraries with joined sources below a target.",
    fields = {"all": "depset of struct(label, sources, unit)"},
)

def _libraries_impl(target, ctx):
    joined = [src[JoinedInfo] for src in getattr(ctx.rule.attr, "srcs", []) if JoinedInfo in src]
    own = [struct(label = target.label, sources = tuple(j.sources), unit = j.unit) for j in joined]
    below = [dep[_Libraries].all for dep in getattr(ctx.rule.attr, "deps", [])]
    return [_Libraries(all = depset(own, transitive = below))]

_libraries = aspect(implementation = _libraries_impl, attr_aspects = ["deps"])

def _release_units_impl(ctx):
    libraries = depset(transitive = [dep[_Libraries].all for dep in ctx.attr.deps]).to_list()
    places = {}
    for library in libraries:
        if library.unit not in _UNITS:
            fail("%s is in the release, so its unit must be one of %s" % (library.label, _UNITS))
        places.update({file: _UNITS.index(library.unit) for file in library.sources})
    places = {file: places[file] for file in sorted(places, key = _path)}

    everything = cc_common.merge_cc_infos(cc_infos = [dep[CcInfo] for dep in ctx.attr.deps])
    headers = [file for file in everything.compilation_context.headers.to_list() if file.is_source]
    joined = {library.label: True for library in libraries}
    others = [
        linker_input
        for linker_input in everything.linking_context.linker_inputs.to_list()
        if linker_input.owner not in joined
    ]
    names = ["%s/%s.cc" % (ctx.label.name, unit) for unit in _UNITS]
    return [
        DefaultInfo(files = depset(join(ctx, names, places, headers))),
        CcInfo(
            compilation_context = everything.compilation_context,
            linking_context = cc_common.create_linking_context(linker_inputs = depset(others)),
        ),
    ]

def _path(file):
    return file.short_path

# In `srcs`, it gives the units. In `deps`, it gives their headers and the outside libraries.
release_units = rule(
    implementation = _release_units_impl,
    attrs = {
        "deps": attr.label_list(aspects = [_libraries], providers = [CcInfo]),
        "_joiner": JOINER,
    },
)
