// Runs the outbox's statement in the transaction of a driver or an ORM. Each one is recognized by
// its methods, so this package depends on none. tests/outbox/orms.mts tries the real ones.

/** A `Client` of `pg`, the result of `pool.connect()`, or TypeORM's manager or query runner. */
export interface PgClient {
  query(text: string, values: string[]): Promise<unknown>;
}

/**
 * An open transaction of pg, pg-promise, TypeORM, Prisma, Drizzle, Knex, Kysely, Sequelize or
 * postgres.js.
 */
export type OutboxTransaction =
  | PgClient
  | { $executeRawUnsafe: unknown }
  | { execute: unknown; select: unknown }
  | { raw: unknown }
  | { executeQuery: unknown }
  | { afterCommit: unknown }
  | { unsafe: unknown };

type Members = Record<string, unknown>;

interface Driver {
  /** A method that the drivers after it lack. */
  method: string;
  /** Narrows the match, if they have that method too. */
  matches?(db: Members): boolean;
  /** If `db` would take its own connection: what it is, and what to pass instead. */
  mistake?(db: Members): false | [string, string];
  /** `sql` has the one parameter `$1`. */
  run(db: Members, sql: string, value: string): unknown;
}

function call(target: unknown, method: string, ...values: unknown[]): unknown {
  return Reflect.apply((target as Members)[method] as () => unknown, target, values);
}

/** Drizzle keeps no state, but a recent pg knows whether its connection is idle. */
function hasEnded(drizzle: {
  session?: { client?: { getTransactionStatus?(): string } };
}): boolean {
  return drizzle.session?.client?.getTransactionStatus?.() === 'I';
}

const DRIVERS: readonly Driver[] = [
  // Prisma 8 runs only plans. Its `query` rejects a text.
  {
    method: 'execute',
    matches: (db) => 'orm' in db && typeof (db.raw as Members | undefined)?.sql === 'function',
    mistake: (db) => !('invalidated' in db) && ["Prisma's client", 'the argument of transaction()'],
    run: (db, sql, value) => {
      const parts = sql.split('$1');
      const statement = call(db.raw, 'sql', Object.assign(parts, { raw: [...parts] }), value);
      return call(db, 'execute', call(call(statement, 'affectedCount'), 'build'));
    },
  },
  // Anything else with `query` counts as pg, so wrappers work whatever else they have.
  {
    method: 'query',
    mistake: (db) =>
      'idleCount' in db
        ? ['a Pool', 'the client that ran BEGIN']
        : 'getQueryInterface' in db && ['Sequelize itself', 'the argument of transaction()'],
    run: (db, sql, value) => call(db, 'query', sql, [value]),
  },
  {
    method: '$executeRawUnsafe',
    mistake: (db) => !!db.$connect && ['a PrismaClient', 'the argument of $transaction()'],
    run: (db, sql, value) => call(db, '$executeRawUnsafe', sql, value),
  },
  {
    method: 'selectDistinctOn',
    mistake: (db) =>
      db.rollback
        ? hasEnded(db) && ['a transaction that has ended', 'an open one, and await the call']
        : ["Drizzle's database", 'the argument of transaction()'],
    // `execute` also takes a text, but no parameters with it.
    run: (db, sql, value) =>
      call(db, 'execute', { getSQL: () => ({ toQuery: () => ({ sql, params: [value] }) }) }),
  },
  {
    method: 'executeQuery',
    mistake: (db) => !db.isTransaction && ['Kysely itself', 'the argument of execute()'],
    run: (db, sql, value) =>
      call(db, 'executeQuery', {
        sql,
        parameters: [value],
        query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] },
        queryId: { queryId: 'holdfast' },
      }),
  },
  {
    method: 'unsafe',
    mistake: (db) =>
      !db.savepoint && !db.release && ['the pool of postgres.js', 'the argument of begin()'],
    run: (db, sql, value) => call(db, 'unsafe', sql, [value]),
  },
  {
    method: 'raw',
    mistake: (db) => !db.isTransaction && ['Knex itself', 'the argument of transaction()'],
    run: (db, sql, value) => call(db, 'raw', sql.replace('$1', '?'), [value]),
  },
  {
    method: 'afterCommit',
    run: (transaction, sql, value) =>
      call(transaction.sequelize, 'query', sql, { bind: [value], transaction }),
  },
];

/**
 * Returns a function that runs a statement. Throws a TypeError for anything but a transaction.
 * @internal
 */
export function writerOf(transaction: unknown): (sql: string, value: string) => unknown {
  const db = Object(transaction) as Members;
  const driver = DRIVERS.find(
    (one) => typeof db[one.method] === 'function' && (one.matches?.(db) ?? true),
  );
  if (driver === undefined) {
    throw new TypeError(
      'client: the first argument must be a PostgreSQL transaction of pg, pg-promise, Prisma, ' +
        'Drizzle, Knex, Kysely, Sequelize, TypeORM or postgres.js',
    );
  }
  const mistake = driver.mistake?.(db);
  if (!mistake) return (sql, value) => driver.run(db, sql, value);
  const [what, instead] = mistake;
  throw new TypeError(`client: ${what} would write outside your transaction; pass ${instead}`);
}

/**
 * For an object that takes a connection from a pool for each statement: the detail of a warning.
 * Released programs may pass those of TypeORM and pg-promise, so they are not rejected.
 * @internal
 */
export function describePool(transaction: object): string | undefined {
  if ('$pool' in transaction && '$config' in transaction) {
    return "This is pg-promise's database object: pass the argument of tx().";
  }
  const manager = ((transaction as Members).manager ?? transaction) as Members;
  const isManager = manager['@instanceof'] === Symbol.for('EntityManager');
  return isManager && !manager.queryRunner ? '' : undefined;
}
