package relay

import (
	"context"
	"errors"
	"time"
)

var (
	errRowsBlocked = errors.New("the relay cannot delete or set aside rows of the outbox table, " +
		"and does not send them again; check the row security policies, triggers and rules of " +
		"the table and its claims")
	errClaimBlocked = errors.New("the relay cannot write the queue's claim; check the row " +
		"security policies, triggers and rules of the table of claims")
)

const (
	hasRowSecurity = `row_security_active('holdfast_outbox'::regclass)`
	// The policies that decide which rows the relay can read. Role 0 is PUBLIC.
	readPolicies = `pg_policy
		WHERE polrelid = 'holdfast_outbox'::regclass AND polcmd IN ('r', '*') AND EXISTS (
			SELECT FROM unnest(polroles) AS grantee
			WHERE CASE grantee WHEN 0 THEN true ELSE pg_has_role(grantee, 'USAGE') END)`
	// In this state, rows only seem to be deleted.
	seesNoRows = hasRowSecurity + ` AND NOT EXISTS (SELECT FROM ` + readPolicies +
		` AND polpermissive)`
)

// watchPolicies warns when row security begins to hide rows, as no statement fails for those.
func (r *relay) watchPolicies(ctx context.Context) {
	for warned := false; ctx.Err() == nil; pause(ctx, time.Minute) {
		found, err := query[struct{ Hides bool }](ctx, r.store, repeatable, `
			SELECT `+hasRowSecurity+` AND (
				bool_or(polpermissive AND shows_all) AND bool_and(polpermissive OR shows_all)
				) IS NOT TRUE
			FROM (SELECT polpermissive, pg_get_expr(polqual, polrelid) = 'true' AS shows_all
				  FROM `+readPolicies+`) AS policies`)
		if err != nil {
			continue // The scan reports a database that fails.
		}
		if found[0].Hides && !warned {
			r.log.Warn("row security may hide rows from the relay, and those never become jobs; "+
				"give its role a policy FOR ALL USING (true)", "table", r.table.Name())
		}
		warned = found[0].Hides
	}
}
