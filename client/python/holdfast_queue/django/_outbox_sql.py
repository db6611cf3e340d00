"""A copy of client/go/outbox/schema.sql. tests/clients/django compares it with the relay's."""

SCHEMA = """\
-- Holdfast's outbox table. Applications insert a row for each job, and holdfast-relay deletes it
-- when the cluster has the job. NULL means the default of an option.
CREATE TABLE holdfast_outbox (
    -- Gives the order of jobs. Its sequence must keep CACHE 1, and restart only while no rows wait.
    id            bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    queue         text COLLATE "C" NOT NULL CHECK (octet_length(queue) BETWEEN 1 AND 200),
    body          bytea NOT NULL,
    priority      bigint CHECK (priority BETWEEN 0 AND 4294967295),
    delay         interval,
    run_at        timestamptz,
    lease         interval,
    ttl           interval,
    attributes    jsonb CHECK (jsonb_typeof(attributes) = 'object'
                               AND NOT jsonb_path_exists(
                                   attributes, 'strict $.* ? (@.type() != "string")', '{}', true)),
    group_name    text,
    dedup_key     text,
    dedup_window  interval,
    dedup_scope   text CHECK (dedup_scope IN ('window', 'waiting', 'done')),
    on_repeat     text CHECK (on_repeat IN ('keep', 'replace')),
    max_delay     interval,
    keep_finished interval,
    created_at    timestamptz NOT NULL DEFAULT clock_timestamp() CHECK (isfinite(created_at)),
    created_in    xid8 NOT NULL DEFAULT pg_current_xact_id(),
    -- Why the relay has set the row aside. Set it to NULL to try again.
    refusal       text,
    -- A database in another encoding can store text that would fail every read of the relay.
    CHECK (convert_to(concat_ws(' ', queue, group_name, dedup_key, attributes), 'UTF8') IS NOT NULL)
) WITH (autovacuum_vacuum_scale_factor = 0.01, vacuum_truncate = false);

CREATE INDEX holdfast_outbox_waiting ON holdfast_outbox (queue, id) WHERE refusal IS NULL;

-- The latest call to each queue. Only relays write here: a change by hand can duplicate jobs.
-- A call in flight has a second row, named 'marks of ...', which identifies the call's rows.
CREATE TABLE holdfast_outbox_claims (
    queue      text COLLATE "C" PRIMARY KEY,
    series     uuid NOT NULL DEFAULT gen_random_uuid(),
    sequence   bigint NOT NULL DEFAULT 0,
    -- The rows of the call, in order. NULL once its outcome is recorded.
    row_ids    bigint[],
    claimed_at timestamptz NOT NULL DEFAULT now(),
    -- Relays leave the queue alone until then.
    wait_until timestamptz,
    -- The size limit of the next call, and the number of consecutive tries without progress.
    rows_max   integer NOT NULL DEFAULT 1000,
    stalls     integer NOT NULL DEFAULT 0,
    last_error text
) WITH (fillfactor = 50);

CREATE VIEW holdfast_outbox_status AS
SELECT counts.*, CASE WHEN waiting > 0 THEN last_error END AS last_error
FROM (SELECT queue,
             count(*) - count(refusal) AS waiting,
             greatest(extract(epoch FROM clock_timestamp()
                              - min(created_at) FILTER (WHERE refusal IS NULL)), 0)::float8
                 AS lag_seconds,
             count(refusal) AS refused
      FROM holdfast_outbox GROUP BY queue) AS counts
LEFT JOIN holdfast_outbox_claims USING (queue);

CREATE OR REPLACE FUNCTION holdfast_outbox_notify() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_notify(TG_TABLE_NAME, '');
    RETURN NULL;
END $$;

CREATE TRIGGER holdfast_outbox_wake AFTER INSERT ON holdfast_outbox
FOR EACH STATEMENT EXECUTE FUNCTION holdfast_outbox_notify();
"""
