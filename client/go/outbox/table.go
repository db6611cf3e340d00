package outbox

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

// DefaultTable is the name of the outbox table unless you choose another.
const DefaultTable = "holdfast_outbox"

//go:embed schema.sql
var schema string

var (
	// 50 bytes leave room for the suffixes of related objects within PostgreSQL's 63.
	tableName  = regexp.MustCompile(`^(?:([a-z_][a-z0-9_]{0,62})\.)?([a-z_][a-z0-9_]{0,49})$`)
	objectName = regexp.MustCompile(`(INDEX |TRIGGER )?` + DefaultTable + `\w*`)
)

// Table is the checked name of an outbox table. The zero value is [DefaultTable].
type Table struct{ schema, name string }

// ParseTable reads NAME or SCHEMA.NAME, in lower case.
func ParseTable(text string) (Table, error) {
	parts := tableName.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return Table{}, fmt.Errorf(
			"table %q is not NAME or SCHEMA.NAME, with up to 50 of a-z, 0-9 and _", text)
	}
	return Table{schema: parts[1], name: parts[2]}, nil
}

// Name returns the name without the schema. It is also the channel that the table notifies.
func (t Table) Name() string { return cmp.Or(t.name, DefaultTable) }

// Rewrite adapts SQL that names [DefaultTable] or its related objects to this table.
func (t Table) Rewrite(sql string) string {
	if t.schema == "" && t.Name() == DefaultTable {
		return sql
	}
	return objectName.ReplaceAllStringFunc(sql, func(found string) string {
		keyword, suffix, _ := strings.Cut(found, DefaultTable)
		// An index or a trigger takes the schema of its table.
		if keyword != "" || t.schema == "" {
			return keyword + pgx.Identifier{t.Name() + suffix}.Sanitize()
		}
		return pgx.Identifier{t.schema, t.Name() + suffix}.Sanitize()
	})
}

// Schema returns the SQL that creates the table and its related objects, for a migration tool.
func (t Table) Schema() string { return t.Rewrite(schema) }

// Create runs [Table.Schema] unless that was done before. Several processes may call it at once.
func (t Table) Create(ctx context.Context, conn *pgx.Conn) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtext($1))", t.Name())
		if err != nil {
			return err
		}
		var exists bool
		claims := t.Rewrite("holdfast_outbox_claims")
		err = tx.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", claims).Scan(&exists)
		if err == nil && !exists {
			_, err = tx.Exec(ctx, t.Schema())
		}
		return err
	})
}
