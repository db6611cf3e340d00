// Writes the jobs of orms_test.py: node orms.mjs QUEUE TEXT

import assert from 'node:assert/strict';
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';
import {
  defineContract,
  postgres15,
  postgresDriver,
} from '@prisma/orm-postgres/contract-builder';
import createPrisma8 from '@prisma/orm-postgres/runtime';
import { drizzle } from 'drizzle-orm/node-postgres';
import { drizzle as drizzlePostgresJs } from 'drizzle-orm/postgres-js';
import { Outbox, type OutboxTransaction } from 'holdfast';
import createKnex from 'knex';
import { CamelCasePlugin, Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
import pgPromise from 'pg-promise';
import postgres from 'postgres';
import { Sequelize } from 'sequelize';
import { DataSource, EntitySchema } from 'typeorm';

const [queue, odd] = process.argv.slice(2);
const url = process.env.DATABASE_URL!;
const pool = new pg.Pool({ connectionString: url });
const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
const requiredCapabilities = [...postgres15, ...postgresDriver] as const;
const contract = defineContract({ requiredCapabilities }, () => ({ models: {} }));
const prisma8 = createPrisma8({ contract, url });
const pgp = pgPromise()(url);
const knex = createKnex({ client: 'pg', connection: url });
const kysely = new Kysely({
  dialect: new PostgresDialect({ pool }),
  plugins: [new CamelCasePlugin()],
});
const sequelize = new Sequelize(url, { logging: false });
const User = new EntitySchema({ name: 'User', columns: { id: { type: Number, primary: true } } });
const typeorm = await new DataSource({ type: 'postgres', url, entities: [User] }).initialize();
const sql = postgres(url);
const patient = { maxWait: 60_000, timeout: 60_000 };

type Work = (transaction: OutboxTransaction) => Promise<void>;
const ways: Record<string, (work: Work) => Promise<unknown>> = {
  prisma: (work) => prisma.$transaction(work, patient),
  'prisma-extended': (work) => prisma.$extends({}).$transaction(work, patient),
  'prisma-8': (work) => prisma8.transaction(work),
  'pg-promise': (work) => pgp.tx(work),
  drizzle: (work) => drizzle(url).transaction(work),
  'drizzle-postgres-js': (work) => drizzlePostgresJs(url).transaction(work),
  knex: (work) => knex.transaction(work),
  kysely: (work) => kysely.transaction().execute(work),
  sequelize: (work) => sequelize.transaction(work),
  typeorm: (work) => typeorm.transaction(work),
  'typeorm-repository': (work) => typeorm.transaction((tx) => work(tx.getRepository(User))),
  'typeorm-runner': (work) => typeorm.transaction((tx) => work(tx.queryRunner!)),
  'postgres-js': (work) => sql.begin(work),
};

const outbox = new Outbox({ warnings: 'error' });
const undone: Work = async (transaction) => {
  await outbox.enqueueMany(transaction, queue, ['rolled', 'back']);
  throw new Error('roll back');
};
const rollsBack = (end: Promise<unknown>) => assert.rejects(end, { message: 'roll back' });

for (const [name, inTransaction] of Object.entries(ways)) {
  await inTransaction((tx) => outbox.enqueue(tx, queue, name, { attributes: { [odd]: odd } }));
  await rollsBack(inTransaction(undone));
}

// A savepoint rolls back, and its transaction commits.
await drizzle(url).transaction((tx) => rollsBack(tx.transaction(undone)));
await prisma8.transaction((tx) => rollsBack(tx.transaction(undone)));
await pgp.tx((tx) => rollsBack(tx.tx(undone)));
await knex.transaction((tx) => rollsBack(tx.transaction(undone)));
await sequelize.transaction((tx) => rollsBack(sequelize.transaction({ transaction: tx }, undone)));
await typeorm.transaction((tx) => rollsBack(tx.transaction(undone)));
await sql.begin((tx) => rollsBack(tx.savepoint(undone)));

let ended: unknown;
await rollsBack(ways.drizzle((tx) => undone((ended = tx))));

for (const root of [
  ended,
  pool,
  prisma,
  prisma.$extends({}),
  prisma8,
  drizzle(url),
  knex,
  kysely,
  sequelize,
  sql,
]) {
  await assert.rejects(outbox.enqueue(root as never, queue, 1), /TypeError.*would write outside/);
}
for (const root of [typeorm, typeorm.manager, typeorm.getRepository(User), pgp]) {
  await assert.rejects(outbox.enqueue(root, queue, 1), { reason: 'WARNING_REJECTED' });
}
await prisma8.transaction(async (tx) => void (ended = tx));
await assert.rejects(outbox.enqueue(ended as never, queue, 1), /transaction/i);
await new Outbox({ warnings: 'warn' }).enqueue(typeorm, queue, 'DataSource');
process.exit(0);
