"""holdfast_package: the one library and the one test binary of a C++ package."""

load(":joined.bzl", "joined_sources")
load(":server_test.bzl", "server_aware_test")

_NOT_LIBRARY = ["*_test.cc", "*_fuzz.cc", "*_bench.cc", "*_main.cc"]

# For sources that gcc compiles alone. It reports the unused bytes of a moved InlinedVector, and
# fields that designated initializers leave at their defaults. Clang checks both kinds correctly.
_FALSE_WARNINGS = select({
    str(Label("//tools/build:joined")): [],
    "//conditions:default": [
        "-Wno-maybe-uninitialized",
        "-Wno-missing-field-initializers",
        "-Wno-uninitialized",
    ],
})

def holdfast_library(
        name,
        srcs = [],
        hdrs = [],
        unit = "",
        optimize = False,
        spare_units = 0,
        copts = [],
        **kwargs):
    """Declares a cc_library with joined sources, for files that cannot be in the package's library.

    Args:
      name: the library.
      srcs: its sources and private headers.
      hdrs: its other headers.
      unit: its unit in the release binary: see release.bzl. Empty for test code.
      optimize: whether long tests spend their time in this test code. A `unit` implies it.
      spare_units: more joined files, for sources that use the same private name.
      copts: as in cc_library.
      **kwargs: as in cc_library.
    """
    private = [file for file in srcs if file.endswith(".h")]
    kwargs.setdefault("testonly", not unit)
    native.cc_library(
        name = name,
        srcs = private + joined_sources(
            name,
            [file for file in srcs if file not in private],
            hdrs = private + hdrs,
            optimize = optimize or bool(unit),
            spare_units = spare_units,
            testonly = kwargs["testonly"],
            unit = unit,
        ),
        hdrs = hdrs,
        copts = copts + _FALSE_WARNINGS,
        **kwargs
    )

def holdfast_package(
        name = None,
        deps = [],
        private = [],
        exclude = [],
        folders = [],
        more_srcs = [],
        copts = [],
        test_deps = [],
        test_options = {},
        optimize_tests = False,
        end_to_end = [],
        **kwargs):
    """Declares the library and the tests of a package.

    The library has the folder's name and all its C++ files, except tests, fuzz targets, benchmarks
    and *_main.cc. All *_test.cc files go into the binary :tests. Each of them is also a test
    target, which runs that file's tests in a separate process.

    Args:
      name: another name for the library, if a program has the folder's name.
      deps: the libraries that the library includes.
      private: headers that other packages may not include.
      exclude: files that belong to other rules of the package.
      folders: subfolders whose files belong to the library and its tests too.
      more_srcs: filegroups of .cc files in other packages that belong to the library too.
      copts: for the library and the tests.
      test_deps: the libraries that only the tests include.
      test_options: size, data, tags and so on, by the name of a test. "*" applies to every test.
      optimize_tests: for tests that compute for long. The linker keeps the first copy of each
        template, so unoptimized tests also slow down the optimized libraries.
      end_to_end: larger tests that `tools/test --changed` runs when this package has changed.
      **kwargs: as in holdfast_library.
    """
    name = name or native.package_name().rpartition("/")[2]
    srcs = native.glob(_in(folders, ["*.cc"]), exclude = _in(folders, _NOT_LIBRARY) + exclude)
    srcs = srcs + more_srcs
    hdrs = native.glob(_in(folders, ["*.h"]), exclude = private + exclude)
    if srcs or hdrs:
        holdfast_library(name, srcs + private, hdrs, copts = copts, deps = deps, **kwargs)
        test_deps = [":" + name] + test_deps
    tests = native.glob(_in(folders, ["*_test.cc"]), exclude = exclude)
    if tests:
        native.cc_binary(
            name = "tests",
            testonly = True,
            srcs = private + joined_sources("tests", tests, optimize_tests, testonly = True),
            copts = copts + _FALSE_WARNINGS,
            deps = depset(deps + test_deps + ["//base/testing:test_main", "@gtest"]).to_list(),
        )
    _declare_tests([file[:-len(".cc")] for file in tests], test_options)
    if end_to_end:
        native.test_suite(name = "end_to_end", tags = ["manual"], tests = end_to_end)

def _in(folders, patterns):
    return patterns + [folder + "/" + pattern for folder in folders for pattern in patterns]

def _declare_tests(names, options):
    for name in options:
        if name != "*" and name not in names:
            fail("test_options names %s, but there is no %s.cc" % (name, name))
    for name in names:
        own = {"size": "small"}
        own.update(options.get("*", {}))
        own.update(options.get(name, {}))
        server_aware_test(
            name = name,
            srcs = ["//tools/build:run_program.sh"],
            args = ["$(rootpath :tests)", "--only_file=%s/%s.cc" % (native.package_name(), name)],
            data = [":tests"] + own.pop("data", []),
            **own
        )
