"""What documents and headers name exists: classes, members, functions, flags, files.

    `Machine::NextDeadline`   declared in that class, or in one that it inherits from
    `Queue.max_jobs`          a field or method of a message or service
    `NodeEngine`, `max_jobs`  a word of the code
    `--max-body-bytes`        a flag of a program or script
    `server/engine/shard/shard.h`   a file or folder; the ending may be left out

Documents name things between backticks and in code blocks, headers anywhere in their comments. The
changelog is left out: it keeps the names of its time. So are the manual's programs, whose first
line names their file: tests/docs compiles and runs them.
"""

import re
from collections.abc import Iterator

from tools.lint import cpp
from tools.lint import tree as trees

_Patterns = tuple[re.Pattern[str], ...]

# Names that are right although the code does not have them.
_FOREIGN = {
    # Other programs and libraries.
    "DeleteFilesInRanges", "EventEngine", "HdrHistogram", "LogCabin", "RaftConsensusInvariants",
    "CLI::ParseError", "SplitMix64", "io_uring", "omit-lockfile-registry-resolved", "real_asyncio",
    "keep-directory-symlink", "no-overwrite-dir", "dport",
    "strip-components", "cflags", "libs", "locked", "client/java/target", "Client::new",
    "client_max_body_size", "s3-no-check-bucket", "min-age", "ScaledObject",
    "TriggerAuthentication", "endpoint-url", "message-body", "Consumer.create", "SqsClient.builder",
    "CurlClient", "AWS_ENDPOINT_URL_SQS", "save-dev", "save-optional", "sys_platform", "entrypoint",
    "Next.js", "Node.js", "wildcards", "TransactionTestCase",
    "LoadCredential", "CREDENTIALS_DIRECTORY", "tpm2-device", "StorageClass",
    "RestClient", "RestTemplate", "WebClient",
    # Constructors of generated code.
    "EnqueueManyRequest(", "WaitRequest(",
    # Traefik and Envoy.
    "HostSNI(", "PathPrefix", "PathPrefix(", "DownstreamTlsContext", "HttpConnectionManager",
    "HttpProtocolOptions", "TcpProxy", "UpstreamTlsContext",
    # The job queues in docs/coming-from.md.
    "AsyncResult", "acks_late", "apply_async", "autoretry_for", "max_retries", "rate_limit",
    "result_expires", "retry_backoff", "time_limit", "update_state",
    "perform_async", "perform_at", "perform_bulk", "perform_in", "super_fetch",
    "CompletedJobRetentionPeriod", "JobCancel", "JobCompleteTx", "JobSnooze", "RecordOutput",
    "UniqueOpts", "ChangeMessageVisibility", "MessageDeduplicationId", "MessageGroupId",
    # Celery.
    "CELERY_BROKER_TRANSPORT", "CELERY_BROKER_URL", "max_priority", "revoke_by_stamped_headers",
    # Scripts of etcd-raft.
    "campaign_learner_must_vote", "campaign_now_lease", "commit_index_regression",
    "confchange_disable_validation", "confchange_v1_remove_leader",
    "heartbeat_resp_recovers_from_probing", "prevote_checkquorum", "probe_and_replicate",
    # Constants of the C library and of gRPC.
    "M_ARENA_MAX", "M_MMAP_THRESHOLD", "NOT_SERVING",
    # Flags whose names the code puts together.
    "no-dead-letter-chain", "no-dead-letter-must-exist", "no-push-secret-per-subscriber",
    # Examples.
    "HOLDFAST_ATTRIBUTE_NAME", "fsync_interval_ms", "SignUpTest", "SignUpTest(",
}

# This file and its test.
_WITH_WRONG_NAMES = ("tools/lint/mentions.py", "tools/lint/rules_test.py")

# Code blocks, fenced or indented, and code within a line.
_BLOCK = re.compile(r"^```[^\n]*\n.*?^```|^ {4}[^\n]*", re.MULTILINE | re.DOTALL)
_PROGRAM = re.compile(r"```\w+\n(?:#|//) [\w./-]+\.(?:py|mjs|go|java)\n")
_SPAN = re.compile(r"`[^`\n]+`")
_COMMENT = re.compile(r"//.*")

# Mentions. Camel: two humps or more, so that no word of a language is one.
_MEMBER = re.compile(r"(?<![\w:])[A-Z]\w*(?:::\w+)+")
_FIELD = re.compile(r"(?<![\w./])([A-Z][a-z]\w*)\.([a-zA-Z]\w*)\b")
_CALL = re.compile(r"(?<![\w:.>])([A-Z][a-z]\w*)\(")
_CAMEL = re.compile(r"(?<![\w:])(?:[A-Z][a-z0-9]+){2,}\b")
_SNAKE = re.compile(r"(?<![\w/.:-])[a-z][a-z0-9]*(?:_[a-z0-9]+)+(?![\w/-]|\.\w)")
_CONSTANT = re.compile(r"(?<![\w/.-])[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+\b")
_FLAG = re.compile(r"(?<![\w-])--([a-z][a-z0-9]*(?:-[a-z0-9]+)*)(?![\w-])")
_PATH = re.compile(r"(?<![\w./$-])(?:base|cli|client|docs|proto|queue|replication|server|storage|tests"
                   r"|tools)/[\w./-]*\w")

# Declarations. What follows a declared name ends it, or begins its parameters, value or body.
_TYPE = re.compile(r"\b(?:class|struct|enum|namespace)\s+(?:class\s+)?(\w+)(?:\s+final)?"
                   r"\s*(?::(?!:)([^{;]*))?\{")
_PROTO_TYPE = re.compile(r"\b(?:message|enum|service)\s+(\w+)\s*()\{")
_DECLARED = re.compile(r"\b(\w+)\s*(?:[(=;,{}\[)]|:(?!:)|ABSL_)")
_JAVA_METHOD = re.compile(r"\b(?:public|static) [^(=;{]*?(\w+)\(")
_GO_METHOD = re.compile(r"^func \(\w+ \*?(\w+)\S*\) (\w+)", re.MULTILINE)
_PYTHON_CLASS = re.compile(r"^class (\w+).*\n((?:(?: .*)?\n)*)", re.MULTILINE)
# Java gives these to every class, and to every message.
_IMPLIED_MEMBERS = ("class", "newBuilder")


def _body(code: str, begin: int) -> str:
    """The text from an opening brace to the one that closes it."""
    depth = 0
    for match in re.compile(r"[{}]").finditer(code, begin):
        depth += 1 if match.group() == "{" else -1
        if depth == 0:
            return code[begin:match.end()]
    return code[begin:]


class _Code:
    """What there is outside of documents and comments."""

    def __init__(self, tree: trees.Tree) -> None:
        self._words: set[str] = set()
        self._calls: set[str] = set()
        self._flags: set[str] = set()
        self._members: dict[str, set[str]] = {}
        self._methods: set[tuple[str, str]] = set()  # of Go, Java and Python, with their types
        self._bases: dict[str, set[str]] = {}
        self._paths = set(tree.folders())
        for path in tree.paths():
            self._paths |= {path, path.partition(".")[0]}
            if path.endswith("_test.cc"):  # Each of these files is a test target.
                self._words.add(path.rpartition("/")[2].removesuffix(".cc"))
            if not path.endswith(".md") and path not in _WITH_WRONG_NAMES:
                self._add(path, tree.text(path))

    def _add(self, path: str, text: str) -> None:
        if path.endswith((".cc", ".h")):
            text = cpp.without_comments(text)
            self._add_types(text, _TYPE)
        elif path.endswith(".proto"):
            text = _COMMENT.sub("", text)
            self._add_types(text, _PROTO_TYPE)
        elif path.endswith(".java"):
            name = path.rpartition("/")[2].removesuffix(".java")
            self._methods.update((name, method) for method in _JAVA_METHOD.findall(text))
        elif path.endswith(".py"):
            for name, body in _PYTHON_CLASS.findall(text):
                self._methods.update((name, method) for method in re.findall(r"def (\w+)", body))
        elif path.endswith(".go"):
            self._methods.update(_GO_METHOD.findall(text))
        self._words.update(re.findall(r"\w+", text))
        self._calls.update(re.findall(r"\b([A-Z]\w*)\s*\(", text))
        self._flags.update(re.findall(r"--([a-z][a-z0-9-]*)", text))
        self._flags.update(re.findall(r"\"([a-z][a-z0-9-]*)\"", text))

    def _add_types(self, code: str, pattern: re.Pattern[str]) -> None:
        for match in pattern.finditer(code):
            members = self._members.setdefault(match.group(1), set())
            members.update(_DECLARED.findall(_body(code, match.end() - 1)))
            bases = self._bases.setdefault(match.group(1), set())
            bases.update(re.findall(r"\w+", match.group(2) or ""))

    def is_type(self, name: str) -> bool:
        return name in self._members

    def has_member(self, scope: str, name: str) -> bool:
        """Whether a type declares the name or inherits it. Types of other libraries have all."""
        if not self.is_type(scope):
            return scope in self._words
        if (scope, name) in self._methods or name in _IMPLIED_MEMBERS:
            return True
        scopes = [scope]
        seen: set[str] = set()
        while scopes:
            scope = scopes.pop()
            if name in self._members.get(scope, ()):
                return True
            seen.add(scope)
            scopes += self._bases.get(scope, set()) - seen
        return False

    def has_word(self, word: str) -> bool:
        # A member's name ends with "_", and DataLoss is absl::DataLossError.
        if self._words & {word, word + "_", word + "Error"}:
            return True
        # The relay adds the prefix to each of its metrics.
        if word.startswith("holdfast_relay_"):
            return word.removeprefix("holdfast_relay_") in self._words
        # Each flag of `holdfast serve` is a variable of the environment, too.
        flag = word.removeprefix("HOLDFAST_").lower().replace("_", "-")
        return word.startswith("HOLDFAST_") and self.has_flag(flag)

    def has_call(self, name: str) -> bool:
        return name in self._calls

    def has_flag(self, name: str) -> bool:
        return name in self._flags

    def has_path(self, path: str) -> bool:
        """A decision may be cited by its number: docs/adr/0004."""
        path = re.sub(r"(\.grpc)?\.pb\.h$", ".proto", path)  # generated from it
        return path in self._paths or any(known.startswith(path + "-") for known in self._paths)


def _missing(code: _Code, text: str, words: _Patterns) -> Iterator[tuple[int, str]]:
    """Yields (position, name) of what a text names and the code does not have.

    `words`: the patterns whose matches must be words of the code.
    """
    for match in _MEMBER.finditer(text):
        # Generated clients are the stubs of a service.
        names = [name for name in match.group().split("::") if name != "Stub"]
        if not all(code.has_member(*pair) for pair in zip(names, names[1:])):
            yield match.start(), match.group()
    for match in _FIELD.finditer(text):
        if code.is_type(match.group(1)) and not code.has_member(*match.groups()):
            yield match.start(), match.group()
    for pattern, exists in ((_FLAG, code.has_flag), (_CALL, code.has_call)):
        for match in pattern.finditer(text):
            if not exists(match.group(1)):
                yield match.start(), match.group()
    for pattern, exists in ((_PATH, code.has_path), *((word, code.has_word) for word in words)):
        for match in pattern.finditer(text):
            if not exists(match.group()):
                yield match.start(), match.group()


def _texts(path: str, text: str) -> Iterator[tuple[int, str, _Patterns]]:
    """Yields (position, text, patterns of words) of each place that may name something."""
    if path.endswith(".h"):
        for match in _COMMENT.finditer(text):
            yield match.start(), match.group(), (_CAMEL, _SNAKE)
        return
    for match in _BLOCK.finditer(text):
        # Examples in other languages have words of their own.
        if not _PROGRAM.match(match.group()):
            yield match.start(), match.group(), (_CAMEL,)
    without_blocks = _BLOCK.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)
    for match in _SPAN.finditer(without_blocks):
        yield match.start(), match.group(), (_CAMEL, _SNAKE, _CONSTANT)


def check(tree: trees.Tree) -> list[str]:
    """Returns the violations, one line each."""
    code = _Code(tree)
    problems = []
    for path in tree.paths(".md", ".h"):
        if path == "CHANGELOG.md":
            continue
        text = tree.text(path)
        missing = {(begin + position, name) for begin, part, words in _texts(path, text)
                   for position, name in _missing(code, part, words)}
        for position, name in sorted(missing):
            if name.lstrip("-") not in _FOREIGN:
                line = text.count("\n", 0, position) + 1
                problems.append(f"{path}:{line}: there is no {name}")
    return problems
