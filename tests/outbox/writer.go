// Writes the jobs of drivers_test.py with pgx and with database/sql: writer QUEUE TEXT
package main

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	hf "holdfast.example/holdfast"
	"holdfast.example/holdfast/outbox"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func write(ctx context.Context, tx outbox.Tx) {
	queue, odd := os.Args[1], os.Args[2]
	for _, key := range []string{"\x00", "\xff"} {
		if !errors.Is(outbox.Enqueue(ctx, tx, queue, 1, hf.DedupKey(key)), hf.ErrInvalid) {
			panic("a key that PostgreSQL cannot store was not refused")
		}
	}
	check(outbox.Enqueue(ctx, tx, queue, odd, hf.Priority(0), hf.Delay(time.Hour),
		hf.Lease(1500*time.Millisecond), hf.TTL(2*time.Hour), hf.Attribute(odd, odd),
		hf.Attribute("empty", ""), hf.Group(odd), hf.DedupKey(odd), hf.DedupWindow(3*time.Hour),
		hf.KeepFinished(4*time.Hour)))
	second := must(hf.NewJobSpec([]byte{0, 255}, hf.Priority(1<<32-1),
		hf.RunAt(time.Date(2020, 2, 3, 4, 5, 6, 5e8, time.UTC)), hf.DedupKey("key"),
		hf.DedupWhileWaiting(), hf.Replace(), hf.MaxDelay(5*time.Hour)))
	tx = tx.WithTable(must(outbox.ParseTable("public.holdfast_outbox")))
	check(outbox.EnqueueSpecs(ctx, tx, queue, second, must(hf.NewJobSpec([]byte{}))))
}

func main() {
	ctx, url := context.Background(), os.Getenv("DATABASE_URL")
	conn, db := must(pgx.Connect(ctx, url)), must(sql.Open("pgx", url))
	for _, end := range []func(pgx.Tx, context.Context) error{pgx.Tx.Rollback, pgx.Tx.Commit} {
		tx := must(conn.Begin(ctx))
		write(ctx, outbox.Pgx(tx))
		check(end(tx, ctx))
	}
	for _, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
		tx := must(db.Begin())
		write(ctx, outbox.SQL(tx))
		check(end(tx))
	}
}
