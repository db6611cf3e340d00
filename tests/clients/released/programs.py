"""Runs a release's programs with this checkout's library: programs.py HOLDFAST PART

`run` starts it in a copy of the release, so `tests` and all relative paths are the release's.
"""

import contextlib
import os
import pathlib
import re
import runpy
import shlex
import shutil
import signal
import site
import sys
import tempfile
from collections.abc import Iterable, Sequence
from xml.etree import ElementTree

import builds
import signatures
from builds import ROOT, run

from tests.clients import endings, library, starters
from tests.clients.cluster import Cluster
from tests.harness.process import Process

RELEASE = pathlib.Path.cwd()
STARTERS = RELEASE / "cli/init/starters"
# The other parts of the suite repeat the same calls under faults.
SUITE = [part for part in library.PARTS
         if part in ("features", "abilities", "handler_endings", "warnings")]
# Since 0.4.0, a release has examples of workflows, and an interpreter for each library.
HAS_WORKFLOWS = (RELEASE / "tests/clients/workflows").exists()
Command = Sequence[object]

CPP_BUILD = """\
[cc_binary(
    name = name,
    testonly = True,
    srcs = glob([name + "*.cc", "client/examples/cpp/*.h"]),
    copts = ["-Wno-error"],
    deps = [
        "//client",
        "//proto/holdfast/schedule/v1:schedule",
        "@absl",
        "@nlohmann_json//:json",
    ],
) for name in ["conformance", "mail"]]
"""


def passed(what: str) -> None:
    print(f"{what} passed", flush=True)


def copy_starter(language: str, folder: pathlib.Path, **values: str) -> pathlib.Path:
    """Fills in the names that `holdfast init` would."""
    shutil.copytree(STARTERS / language, folder)
    for file in filter(pathlib.Path.is_file, folder.rglob("*")):
        text = file.read_text(encoding="utf-8")
        for name, value in values.items():
            text = text.replace(f"@{name}@", value)
        file.write_text(text, encoding="utf-8")
    return folder


def check_starter(holdfast: str, name: str, producer: Command, worker: Command,
                  exit_code: int = 0) -> None:
    with Cluster(holdfast, nodes=1) as cluster:
        environment = {**cluster.environment, "PYTHONUNBUFFERED": "1"}
        run(*producer, env=environment)
        with Process(worker, env=environment) as running:
            running.wait_until(lambda: "to anna\n" in running.log_tail(), "the job to run")
            running.signal(signal.SIGTERM)
            assert running.wait() == exit_code, running.log_tail()
        [queue] = cluster.ask("queue", "list")
        counts = cluster.ask("queue", "get", queue["name"])["counts"]
        assert (counts["total_enqueued"], counts["total_deleted"]) == (1, 1), counts
    passed(f"{name}: the starter")


def check_suite(holdfast: str, language: str, command: Command) -> None:
    library.check(holdfast, language, [str(word) for word in command],
                  parts=[*SUITE, "endings"])


def check_interpreter(holdfast: str, language: str, command: Command) -> None:
    """The release's interpreter calls the whole API for workflows, and must match its model."""
    from tests.clients.workflows import compare, generator
    compare.check(holdfast, command,
                  generator.Dialect(has_native_races=language in ("python", "node")))
    passed(f"{language}: the interpreter")


def python(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    interpreter = builds.python(ROOT, folder, "pytest", "opentelemetry-sdk", "fastapi", "uvicorn")
    starter = STARTERS / "python"
    check_starter(holdfast, "python", [interpreter, starter / "producer.py"],
                  [interpreter, starter / "worker.py"])
    run(interpreter, "client/python/tests/pages_test.py", holdfast, "ExamplesTest")
    run(interpreter, "client/python/tests/push_test.py", holdfast)
    starters.check_secure(holdfast, [str(interpreter), "client/python/examples/secure.py"])
    if HAS_WORKFLOWS:
        for name in ("patterns", "web"):
            run(interpreter, f"client/python/tests/worker/{name}_test.py", holdfast,
                env={"PYTHONPATH": f"{RELEASE}:{RELEASE}/client/python/tests"})
        check_interpreter(holdfast, "python", [interpreter, "client/python/tests/interpreter.py"])
    passed("python: the examples")
    check_suite(holdfast, "python", [interpreter, "client/python/tests/conformance.py"])
    return signatures.read_python(interpreter)


def django(holdfast: str, folder: pathlib.Path) -> None:
    interpreter = builds.python(ROOT, folder, "psycopg[binary]")
    manage = [interpreter, STARTERS / "django/manage.py"]
    steps = (STARTERS / "django/NEXT_STEPS").read_text(encoding="utf-8").splitlines()
    check_starter(holdfast, "django", *([*manage, *shlex.split(step)[2:]] for step in steps[-2:]))
    # This assertion of 0.2.0 back-dates an internal row, which now lasts as long as the record.
    test = RELEASE / "tests/clients/django_project/outbox_test.py"
    test.write_text(test.read_text().replace("Receipt.objects.get().token, failed.id",
                                             "Receipt.objects.get(pk=failed.id).token, failed.id"))
    # This test compares today's SQL with the release's. Before 0.4.0, that replaced no function.
    test = test.with_name("migrate_test.py")
    if test.exists() and "OR REPLACE" not in (RELEASE / "client/go/outbox/schema.sql").read_text():
        test.write_text(test.read_text().replace(
            "assertEqual(schema_of(table),",
            'assertEqual(schema_of(table).replace("CREATE OR REPLACE FUNC", "CREATE FUNC"),'))
    # This test would build and install the release's own library.
    test.with_name("wheels_test.py").unlink(missing_ok=True)
    run(interpreter, "tests/clients/django_project/main.py", holdfast)
    passed("django: the project")


def node(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    built, package = builds.node(ROOT, folder), RELEASE / "client/node"
    # Inside the package's folder, the name "holdfast" leads to its package.json and dist.
    shutil.copytree(built / "dist", package / "dist")
    shutil.copy(built / "package.json", package)
    (package / "node_modules").symlink_to(ROOT / "client/node/node_modules")
    starter = copy_starter("node", package / "starter")
    check_starter(holdfast, "node", ["node", starter / "producer.mjs"],
                  ["node", starter / "worker.mjs"])
    run("node", "node_modules/typescript/bin/tsc", "--strict", "--exactOptionalPropertyTypes",
        "--noEmit", "--skipLibCheck", "--types", "node", "--target", "es2022", "--module", "node16",
        "examples/typed.mts", "test/traced_program.mts", cwd=package)
    for test in ("docs", "push"):
        run("node", f"test/{test}_test.mjs", cwd=package, env={"HOLDFAST_BIN": holdfast})
    starters.check_secure(holdfast, ["node", str(package / "examples/secure.mjs")])
    if HAS_WORKFLOWS:
        run("node", "test/worker/patterns_test.mjs", cwd=package, env={"HOLDFAST_BIN": holdfast})
        check_interpreter(holdfast, "node", ["node", package / "interpreter.mjs"])
    passed("node: the examples")
    check_suite(holdfast, "node", ["node", package / "conformance.mjs"])
    return signatures.read_node(built)


def go(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    """The programs join the starter's module, so they can use only what users can."""
    source = RELEASE / "client/go"
    module = (source / "go.mod").read_text(encoding="utf-8").split()[1]
    project = copy_starter("go", folder / "mail", GO_MODULE=module, VERSION="0.0.0")
    newer = ("internal/interpreter", "examples/workflows") if HAS_WORKFLOWS else ()
    for program in ("internal/conformance", "internal/examples/secure", "cmd/holdfast-relay",
                    *newer):
        shutil.copytree(source / program, project / pathlib.Path(program).name)
    (project / "guide").mkdir()
    for name in ("guide_test.go", "fixture_test.go", "pools_test.go"):
        if (source / name).exists():
            shutil.copy(source / name, project / "guide")
    shutil.copy(ROOT / "client/go/go.sum", project)
    builds.go("mod", "edit", "-replace", f"{module}={ROOT}/client/go", cwd=project)
    builds.go("build", "-mod=mod", "-o", "bin/", "./...", cwd=project)
    programs = project / "bin"
    check_starter(holdfast, "go", [programs / "producer"], [programs / "worker"])
    builds.go("test", "-mod=mod", "-vet=off", "./guide", cwd=project, HOLDFAST_BIN=holdfast)
    starters.check_secure(holdfast, [str(programs / "secure")])
    if HAS_WORKFLOWS:
        builds.go("test", "-mod=mod", "-vet=off", "./workflows", cwd=project, HOLDFAST_BIN=holdfast)
        check_interpreter(holdfast, "go", [programs / "interpreter"])
    passed("go: the examples")
    check_suite(holdfast, "go", [programs / "conformance"])
    return signatures.read_go(ROOT, folder)


def java(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    pom = ElementTree.parse(ROOT / "client/java/pom.xml")
    starter = copy_starter("java", folder / "mail", JAVA_GROUP=str(pom.findtext("{*}groupId")),
                           VERSION=str(pom.findtext("{*}version"))) / "target"
    target = builds.java(ROOT, folder, "mail")
    jvm = ["java", *builds.QUICK_JVM.split(), "-cp"]
    path = f"{starter}/classes:{(starter / 'classpath').read_text()}"
    check_starter(holdfast, "java", [*jvm, path, "MailProducer"], [*jvm, path, "MailWorker"],
                  exit_code=143)

    tests = RELEASE / "client/java/src/test"
    path = ":".join([f"{folder}/classes", f"{tests}/resources", f"{target}/classes",
                     (target / "classpath").read_text()])
    names = ["Conformance", "ManualTest", *(["EventInterpreter"] if HAS_WORKFLOWS else [])]
    run("javac", "-proc:none", "-cp", path, "-d", folder / "classes",
        "-sourcepath", tests / "java",
        *(tests / f"java/io/holdfast/{name}.java" for name in names))
    passed("java: compiling the examples")
    if HAS_WORKFLOWS:
        check_interpreter(holdfast, "java", [*jvm, path, "io.holdfast.EventInterpreter"])
    check_suite(holdfast, "java", [*jvm, path, "io.holdfast.Conformance"])
    return signatures.read_java(target)


def spring(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    """Only the starter's version changes in the example. Maven runs its test."""
    version = ElementTree.parse(ROOT / "client/spring/pom.xml").findtext("{*}version")
    example = shutil.copytree(RELEASE / "tests/clients/spring_example", folder / "example")
    pom = example / "pom.xml"
    text, count = re.subn(r"(holdfast-spring-boot-starter</artifactId>\s*<version>)[^<]+",
                          rf"\g<1>{version}", pom.read_text())
    assert count == 1, pom
    pom.write_text(text)

    driver = runpy.run_path("tests/clients/spring")
    run(sys.executable, "-m", "venv", folder / "venv")
    run(folder / "venv/bin/pip", "install", "--no-compile", driver["PSYCOPG"])
    site.addsitedir(str(next(folder.glob("venv/lib/*/site-packages"))))
    from tests.outbox.postgres import Postgres
    with contextlib.closing(Postgres()) as postgres:
        target = builds.spring(ROOT, folder, example.name, HOLDFAST_BIN=holdfast,
                               **driver["database_variables"](postgres.create_database()))
        assert list(example.glob("target/surefire-reports/TEST-*.xml")), "no test has run"
        driver["check_tokens"](holdfast, example, driver["add_programs"](example),
                               postgres.create_database())
    passed("spring: the example")
    return signatures.read_spring(target)


def mixed(holdfast: str, folder: pathlib.Path) -> None:
    runpy.run_path("tests/clients/mixed/run")["check"](
        holdfast, builds.python(ROOT, folder / "python"), builds.node(ROOT, folder / "node"))


def cpp(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    """The programs become a package of this workspace for a moment, so Bazel reuses its build."""
    examples = RELEASE / "client/examples/cpp"
    with tempfile.TemporaryDirectory(prefix="cpp-", dir=signatures.HERE) as name:
        package = pathlib.Path(name)
        # An #include looks beside its file first, so the programs get the release's headers.
        (package / "client/examples/cpp").mkdir(parents=True)
        for header in examples.glob("*.h"):
            shutil.copy(header, package / "client/examples/cpp")
        for source in examples.glob("*.cc"):
            shutil.copy(source, package)
        (package / "BUILD").write_text(CPP_BUILD)
        label = package.relative_to(ROOT)
        run("bazel", "build", "--config=clang", f"//{label}:all", cwd=ROOT)
        built = pathlib.Path(run("bazel", "info", "--config=clang", "bazel-bin", cwd=ROOT).strip())
        for program in ("conformance", "mail"):
            shutil.copy(built / label / program, folder)
    with Cluster(holdfast, nodes=1) as cluster:
        assert run(folder / "mail", cluster.endpoints) == "to anna\n"
    passed("cpp: the example")
    command = [str(folder / "conformance")]
    endings.check(holdfast, {"cpp": command})
    library.check(holdfast, "cpp", command, parts=SUITE)
    return signatures.read_cpp(ROOT)


def main(holdfast: str, language: str) -> None:
    parts = (python, django, node, go, java, cpp, spring, mixed)
    part = {one.__name__: one for one in parts}[language]
    with tempfile.TemporaryDirectory(prefix=f"holdfast-released-{language}-") as folder:
        current = part(os.path.abspath(holdfast), pathlib.Path(folder))
        sys.exit(current is not None and not signatures.compare(language, current))


if __name__ == "__main__":
    main(*sys.argv[1:])
