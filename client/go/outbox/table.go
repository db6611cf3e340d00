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
	relation   = regexp.MustCompile(`(?m)^CREATE (?:TABLE|VIEW) (\w+)`)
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

// Create creates the tables and the view of [Table.Schema] that are missing, and changes no others.
// Several processes may call it at once.
func (t Table) Create(ctx context.Context, conn *pgx.Conn) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtext($1))", t.Name())
		if err != nil {
			return err
		}
		missing, err := t.missingParts(ctx, tx)
		if err == nil && missing != "" {
			_, err = tx.Exec(ctx, t.Rewrite(missing))
		}
		return err
	})
}

// missingParts returns the statements whose table or view does not exist. The index and the trigger
// come only with a new outbox table, because users may drop them on purpose.
func (t Table) missingParts(ctx context.Context, tx pgx.Tx) (string, error) {
	var missing []string
	for _, statement := range strings.Split(schema, "\n\n") {
		owner := DefaultTable
		if found := relation.FindStringSubmatch(statement); found != nil {
			owner = found[1]
		}
		var exists bool
		row := tx.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", t.Rewrite(owner))
		if err := row.Scan(&exists); err != nil {
			return "", err
		}
		if !exists {
			missing = append(missing, statement)
		}
	}
	return strings.Join(missing, "\n"), nil
}
