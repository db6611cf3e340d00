"""Runs the release's documented programs with this checkout's library: programs.py HOLDFAST PART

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

from tests.clients import starters
from tests.clients.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import Process

RELEASE = pathlib.Path.cwd()
STARTERS = RELEASE / "cli/init/starters"
Command = Sequence[object]

CPP_BUILD = """\
cc_binary(
    name = "mail",
    testonly = True,
    srcs = ["mail.cc"],
    copts = ["-Wno-error"],
    deps = ["//client", "@absl"],
)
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


def link_to_checkout(*paths: str) -> None:
    """Replaces these files and folders of the release with this checkout's."""
    for path in paths:
        (RELEASE / path).rename(RELEASE / f"{path}.released")
        (RELEASE / path).symlink_to(ROOT / path)


def check_manual(holdfast: str, language: str, folder: pathlib.Path) -> None:
    """Follows the guides and the tutorial."""
    # This module builds the libraries of the checkout that its real path is in.
    link_to_checkout("tests/docs/languages.py")
    for runner in ("programs", "tutorial"):
        run(f"tests/docs/{runner}", holdfast, "--language", language,
            env={"HOLDFAST_TEST_LIBRARIES": str(folder / "libraries")})
    passed(f"{language}: the guides and the tutorial")


def check_first_example(holdfast: str, language: str) -> None:
    """Runs the program in client/examples, which finds its library by a relative path."""
    link_to_checkout("proto", f"client/{language}")
    run("tests/clients/examples", holdfast, language)
    passed(f"{language}: the first example")


def python(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    interpreter = builds.python(ROOT, folder, "pytest", "opentelemetry-sdk", "fastapi", "uvicorn",
                                "sqlalchemy[asyncio]", "aiosqlite")
    starter = STARTERS / "python"
    check_starter(holdfast, "python", [interpreter, starter / "producer.py"],
                  [interpreter, starter / "worker.py"])
    tests = {"pages": "ExamplesTest", "push": "PushTest.test_the_example_runs",
             "worker/patterns": "PatternsTest", "worker/web": "WebTest.test_the_recipe_for_fastapi"}
    for file, test in tests.items():
        run(interpreter, f"client/python/tests/{file}_test.py", holdfast, test,
            env={"PYTHONPATH": f"{RELEASE}:{RELEASE}/client/python/tests"})
    starters.check_secure(holdfast, [str(interpreter), "client/python/examples/secure.py"])
    passed("python: the examples")
    check_manual(holdfast, "python", folder)
    return signatures.read_python(interpreter)


def django(holdfast: str, folder: pathlib.Path) -> None:
    interpreter = builds.python(ROOT, folder)
    manage = [interpreter, STARTERS / "django/manage.py"]
    steps = (STARTERS / "django/NEXT_STEPS").read_text(encoding="utf-8").splitlines()
    check_starter(holdfast, "django", *([*manage, *shlex.split(step)[2:]] for step in steps[-2:]))
    project = copy_starter("django", folder / "project")
    (project / ".venv").symlink_to(interpreter.parents[1])
    with Node(holdfast, shards=1) as server:
        runpy.run_path("tests/clients/django")["check_page"](server, project, "django_tasks")
    passed("django: the guide")


def celery(holdfast: str, folder: pathlib.Path) -> None:
    interpreter = builds.python(ROOT, folder, *runpy.run_path("tests/clients/celery")["NEWEST"])
    run(interpreter, "tests/clients/celery_project/main.py", holdfast,
        "guide_test.Guide.test_first_task_and_the_commands_for_it")
    passed("celery: the guide")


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
        "examples/typed.mts", cwd=package)
    # In the first two files, the test of an example has the example's file in its name.
    for test, names in (("docs", r"\.mjs"), ("push", r"\.mjs"), ("worker/patterns", ".")):
        run("node", f"--test-name-pattern={names}", f"test/{test}_test.mjs", cwd=package,
            env={"HOLDFAST_BIN": holdfast})
    starters.check_secure(holdfast, ["node", str(package / "examples/secure.mjs")])
    passed("node: the examples")
    check_manual(holdfast, "node", folder)
    return signatures.read_node(built)


def go(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    """The programs join the starter's module, so they can use only what users can."""
    source = RELEASE / "client/go"
    module = (source / "go.mod").read_text(encoding="utf-8").split()[1]
    project = copy_starter("go", folder / "mail", GO_MODULE=module, VERSION="0.0.0")
    for program in ("internal/examples/secure", "examples/workflows"):
        shutil.copytree(source / program, project / pathlib.Path(program).name)
    (project / "guide").mkdir()
    for name in ("guide_test.go", "fixture_test.go", "pools_test.go"):
        shutil.copy(source / name, project / "guide")
    shutil.copy(ROOT / "client/go/go.sum", project)
    builds.go("mod", "edit", "-replace", f"{module}={ROOT}/client/go", cwd=project)
    builds.go("build", "-mod=mod", "-o", "bin/", "./...", cwd=project)
    programs = project / "bin"
    check_starter(holdfast, "go", [programs / "producer"], [programs / "worker"])
    builds.go("test", "-mod=mod", "-vet=off", "./guide", "./workflows", cwd=project,
              HOLDFAST_BIN=holdfast)
    starters.check_secure(holdfast, [str(programs / "secure")])
    passed("go: the examples")
    check_manual(holdfast, "go", folder)
    check_first_example(holdfast, "go")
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

    # The release's examples run with this checkout's fixtures, which use internal classes.
    tests = "src/test/java/io/holdfast"
    released, current = RELEASE / "client/java" / tests, target.parent / tests
    shutil.copy(released / "ManualTest.java", current)
    shutil.rmtree(current / "patterns")
    shutil.copytree(released / "patterns", current / "patterns")
    run("mvn", "-B", "-ntp", "-Pcheck", "-Dcheckstyle.skip", "-Dmaven.compiler.failOnWarning=false",
        "-Dtest=ManualTest,PatternsTest", "test", cwd=target.parent,
        env={"HOLDFAST_BIN": holdfast, "MAVEN_OPTS": builds.QUICK_JVM})
    passed("java: the examples")
    check_manual(holdfast, "java", folder)
    check_first_example(holdfast, "java")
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


def cpp(holdfast: str, folder: pathlib.Path) -> Iterable[str]:
    """The example becomes a package of this workspace for a moment, so Bazel reuses its build."""
    with tempfile.TemporaryDirectory(prefix="cpp-", dir=signatures.HERE) as name:
        package = pathlib.Path(name)
        shutil.copy(RELEASE / "client/examples/cpp/mail.cc", package)
        (package / "BUILD").write_text(CPP_BUILD)
        label = package.relative_to(ROOT)
        run("bazel", "build", "--config=clang", f"//{label}:mail", cwd=ROOT)
        built = pathlib.Path(run("bazel", "info", "--config=clang", "bazel-bin", cwd=ROOT).strip())
        shutil.copy(built / label / "mail", folder)
    with Cluster(holdfast, nodes=1) as cluster:
        assert run(folder / "mail", cluster.endpoints) == "to anna\n"
    passed("cpp: the example")
    return signatures.read_cpp(ROOT)


def basic(holdfast: str, folder: pathlib.Path) -> None:
    """The examples' clients are generated from the release's .proto file."""
    run("tests/docs/basic_api", holdfast)
    passed("basic: the README and the guide")
    run("git", "init", "--quiet")  # The runner asks git for the examples' files.
    (RELEASE / "client/node/node_modules").symlink_to(ROOT / "client/node/node_modules")
    run("tests/clients/basic/run", holdfast, "-k", "without_faults", "-k", "killed_node")
    passed("basic: the examples")


def generated(holdfast: str, folder: pathlib.Path) -> None:
    """The examples that use the full API without a library."""
    run("tests/clients/examples", holdfast, "ruby", "rust")
    passed("generated: the examples")


def main(holdfast: str, language: str) -> None:
    parts = (python, django, celery, node, go, java, spring, cpp, basic, generated)
    part = {one.__name__: one for one in parts}[language]
    with tempfile.TemporaryDirectory(prefix=f"holdfast-released-{language}-") as folder:
        current = part(os.path.abspath(holdfast), pathlib.Path(folder))
        sys.exit(current is not None and not signatures.compare(language, current))


if __name__ == "__main__":
    main(*sys.argv[1:])
