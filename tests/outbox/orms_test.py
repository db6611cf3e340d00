"""The Node.js outbox in the transactions of real ORMs, which this test installs from npm."""

import pathlib
import shutil

from tests.harness.process import run
from tests.outbox.case import Case, node_project

PACKAGES = ["@prisma/adapter-pg@7.10.1", "@prisma/client@7.10.1", "prisma@7.10.1", "pg@8.23.1",
            "@types/pg@8.23.1", "drizzle-orm@0.45.4", "knex@3.3.0", "kysely@0.28.21",
            "postgres@4.4.0", "sequelize@6.37.8", "typeorm@1.1.4", "pg-promise@12.7.1",
            *(f"@prisma/orm-{name}@8.0.1"
              for name in ("postgres", "framework", "family-sql", "target-postgres", "toolchain"))]
WAYS = ["prisma", "prisma-extended", "prisma-8", "pg-promise", "drizzle", "drizzle-postgres-js",
        "knex", "kysely", "sequelize", "typeorm", "typeorm-repository", "typeorm-runner",
        "postgres-js"]
ODD = "'; -- ? :rows $1 $$ {} \\ \" é😀"
SCHEMA = """
datasource db {
  provider = "postgresql"
}
generator client {
  provider = "prisma-client-js"
}
"""
# Prisma would download its engine for migrations, which `generate` does not use.
OFFLINE = {"PRISMA_SCHEMA_ENGINE_BINARY": "/bin/false", "CHECKPOINT_DISABLE": "1"}
BUILD_S = 900


def build() -> pathlib.Path:
    """Returns the program. The compiler checks that the outbox's types accept each transaction."""
    library = node_project()
    app = library.parent / "orms"
    run("npm", "install", "--ignore-scripts", "--no-audit", "--prefer-offline", "--prefix", app,
        *PACKAGES, timeout_s=BUILD_S)
    (app / "node_modules/holdfast").symlink_to(library)
    (app / "schema.prisma").write_text(SCHEMA)
    run("env", "-C", app, "node_modules/.bin/prisma", "generate", env=OFFLINE, timeout_s=BUILD_S)
    shutil.copy("tests/outbox/orms.mts", app)
    run("env", "-C", app, library / "node_modules/.bin/tsc", "--strict", "--skipLibCheck",
        "--module", "nodenext", "--types", "node", "orms.mts", timeout_s=BUILD_S)
    return app / "orms.mjs"


class Orms(Case):
    def test_a_commit_gives_one_job_and_a_rollback_none(self) -> None:
        done = run("node", build(), self.queue, ODD, env=self.env)
        self.assertEqual(done.stderr.count("[outbox_outside_transaction]"), 1, done.stderr)
        self.relay()
        self.drain()
        self.assertEqual([(job.data, job.attributes) for job in self.jobs()],
                         [*((way, {ODD: ODD}) for way in WAYS), ("DataSource", {})])
