package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// The URLs of SQLAlchemy, GeoDjango and JDBC begin differently.
var driverScheme = regexp.MustCompile(`^(jdbc:)?(postgres|postgresql|postgis)(\+\w+)?://`)

// These tune the connections of Prisma, Rails and libpq. PostgreSQL would refuse them.
var foreignParams = []string{
	"pgbouncer", "connection_limit", "pool_timeout", "socket_timeout", "statement_cache_size",
	"pool", "encoding", "prepared_statements",
	"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count",
}

// Errors of the parser can quote parts of a password, so this one replaces them.
var errDatabase = errors.New("the database setting is neither a valid URL, such as " +
	"postgres://USER:PASSWORD@HOST:PORT/NAME?sslmode=require, nor valid key=value pairs; " +
	"in a URL, percent-encode the password's @ / ? # and %")

func parseDatabase(text string) (*pgxpool.Config, error) {
	text = strings.TrimSpace(text)
	if n := len(text); n > 1 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] {
		text = text[1 : n-1] // Docker's --env-file keeps quotes.
	}
	text = driverScheme.ReplaceAllString(text, "postgres://")
	if text == "" {
		return nil, errors.New("no database is set; use DATABASE_URL or --database")
	}
	config, err := pgxpool.ParseConfig(text)
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("could not read a file of the database setting: %w", file)
	}
	if err != nil || isMisread(config.ConnConfig) {
		return nil, errDatabase
	}
	if !strings.Contains(text, "pool_max_conns") {
		config.MaxConns = 4
	}
	conn := config.ConnConfig
	// This mode keeps no state in the session, so it works through PgBouncer.
	conn.DefaultQueryExecMode = pgx.QueryExecModeExec
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, 10*time.Second)
	adaptParams(conn.RuntimeParams)
	return config, nil
}

// adaptParams lets the relay share DATABASE_URL with an application.
func adaptParams(params map[string]string) {
	for _, name := range foreignParams {
		delete(params, name)
	}
	// PgBouncer refuses a search_path, so the usual one is left out.
	if schema := params["schema"]; schema != "" && schema != "public" {
		params["search_path"] = pgx.Identifier{schema}.Sanitize()
	}
	if path := params["currentSchema"]; path != "" && path != "public" {
		params["search_path"] = path
	}
	if params["gssencmode"] != "require" {
		delete(params, "gssencmode")
	}
	delete(params, "schema")
	delete(params, "currentSchema")
	params["client_encoding"] = "UTF8"
	params["application_name"] = cmp.Or(params["application_name"], "holdfast-relay")
}

// isMisread reports whether part of a password may have landed in a field that errors show.
func isMisread(config *pgx.ConnConfig) bool {
	shown := config.Host + config.Database
	for name, value := range config.RuntimeParams {
		if name != "application_name" {
			shown += name + value
		}
	}
	for _, other := range config.Fallbacks {
		shown += other.Host
	}
	return strings.Contains(shown, "@")
}

// isSetupError reports a wrong login, database, table or privilege.
func isSetupError(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	class := refusal.Code[:min(2, len(refusal.Code))]
	return class == "28" || class == "3D" || class == "42"
}

func isReadOnly(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.Code == "25006"
}

func explain(err error) error {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "42P01" {
		return fmt.Errorf("%w; create the outbox table with `holdfast-relay migrate`", err)
	}
	return err
}

func connect(ctx context.Context, config Config) (*pgx.Conn, error) {
	settings, err := parseDatabase(config.Database)
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, settings.ConnConfig)
}

// Migrate creates the outbox table unless it exists.
func Migrate(ctx context.Context, config Config) error {
	conn, err := connect(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return config.Table.Create(ctx, conn)
}

// QueueStatus describes the rows of one queue in the outbox table.
type QueueStatus struct {
	Queue      string
	Waiting    int64   // rows that have yet to reach the cluster
	LagSeconds float64 // the age of the oldest of them
	Refused    int64   // rows that are set aside
	LastError  string  // why the queue waits, or empty
}

// Status returns the 1000 queues with the longest lag. It reads the whole table.
func Status(ctx context.Context, config Config) ([]QueueStatus, error) {
	conn, err := connect(ctx, config)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	rows, _ := conn.Query(ctx, config.Table.Rewrite(`
		SELECT queue, waiting, lag_seconds, refused, coalesce(last_error, '')
		FROM holdfast_outbox_status ORDER BY lag_seconds DESC, queue LIMIT 1000`))
	queues, err := pgx.CollectRows(rows, pgx.RowToStructByPos[QueueStatus])
	return queues, explain(err)
}
