package relay

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

var (
	// The URLs of SQLAlchemy, GeoDjango, JDBC and R2DBC begin differently.
	driverScheme = regexp.MustCompile(
		`^(jdbc:|r2dbcs?:(pool:)?)?(postgres|postgresql|postgis)(\+\w+)?://`)
	// JDBC's form for a database on this machine.
	shortJDBC = regexp.MustCompile(`^jdbc:postgresql:/?`)
	// Like libpq, this lets the password contain a question mark.
	beforeQuery = regexp.MustCompile(`^postgres://([^@/]*@)?[^?]*`)
	tlsMode     = regexp.MustCompile(`(?i)(^|[&;])sslmode=`)
	// JDBC's TLS factories that only follow sslmode.
	plainFactory = regexp.MustCompile(`\.(NonValidating|LibPQ)Factory$`)
	// In this form, no part of a password can land in another field.
	quotedPairs = regexp.MustCompile(`(?s)^(\w+='([^'\\]|\\.)*' ?)+$`)
	// JDBC has about a hundred parameters in this style, and PostgreSQL has the three below.
	camelCase      = regexp.MustCompile(`^[a-z0-9]*[A-Z][A-Za-z0-9]*$`)
	serverSettings = []string{"datestyle", "intervalstyle", "timezone"}
)

// These tune the connections of other drivers. PostgreSQL would reject them.
var foreignParams = []string{
	"pgbouncer", "connection_limit", "pool_timeout", "socket_timeout", "statement_cache_size",
	"pool", "encoding", "prepared_statements", "checkout_timeout", "reconnect", "timeout",
	"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count",
	"fallback_application_name", "load_balance_hosts", "sslcompression",
	"autosave", "stringtype", "charset", "pool_size", "conn_max_age",
	"prepared_statement_cache_size", "supa", "uselibpqcompat",
}

// The names that pgx or adaptParams know, by the lower-case names of other drivers.
var paramNames = map[string]string{
	"applicationname": "application_name", "channelbinding": "channel_binding",
	"connecttimeout": "connect_timeout", "currentschema": "currentSchema",
	"gssencmode": "gssencmode", "password": "password", "requireauth": "require_auth",
	"schema_search_path": "currentSchema", "sslcert": "sslcert", "sslkey": "sslkey",
	"sslnegotiation": "sslnegotiation", "sslpassword": "sslpassword", "sslrootcert": "sslrootcert",
	"user": "user", "username": "user",
}

// Without these, a connection would go elsewhere or be less secure than the URL demands.
var unsupportedParams = []string{
	"socketfactory", "sslfactory", "sslhostnameverifier", "sslidentity", "sslpasswordcallback",
}

// Errors of the parser can quote parts of a password, so this one replaces them.
var errDatabase = errors.New("the database setting is neither a valid URL, such as " +
	"postgres://USER:PASSWORD@HOST:PORT/NAME?sslmode=require, nor valid key=value pairs; " +
	"in a URL, percent-encode the password's @ / ? # & and %")

func parseDatabase(text string) (*pgxpool.Config, error) {
	text = strings.TrimSpace(text)
	if n := len(text); n > 1 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] {
		text = text[1 : n-1] // Docker's --env-file keeps quotes.
	}
	needsTLS := strings.HasPrefix(text, "r2dbcs:")
	text = driverScheme.ReplaceAllString(text, "postgres://")
	text = shortJDBC.ReplaceAllString(text, "postgres://localhost/")
	if text == "" {
		return nil, errors.New("no database is set; use DATABASE_URL or --database")
	}
	if head := beforeQuery.FindString(text); head != "" && (head != text || needsTLS) {
		query := strings.TrimPrefix(text[len(head):], "?")
		if needsTLS && !tlsMode.MatchString(query) {
			query = "sslmode=verify-full&" + query // The default of R2DBC's driver.
		}
		query, err := translateQuery(query)
		if err != nil {
			return nil, err
		}
		text = head + "?" + query
	}
	config, err := pgxpool.ParseConfig(text)
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("could not read a file of the database setting: %w", file)
	}
	if err != nil && strings.Contains(err.Error(), "failed to read service") {
		return nil, errors.New("could not find the database's service in PGSERVICEFILE, " +
			"or else in ~/.pg_service.conf")
	}
	if err != nil || (isMisread(config.ConnConfig) && !quotedPairs.MatchString(text)) {
		return nil, errDatabase
	}
	if needsTLS && allowsPlainText(config.ConnConfig) {
		return nil, errors.New("the scheme r2dbcs asks for TLS, but the database URL allows plain " +
			"text; remove its sslMode, or use the scheme r2dbc")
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

func allowsPlainText(config *pgx.ConnConfig) bool {
	isPlain := func(other *pgconn.FallbackConfig) bool { return other.TLSConfig == nil }
	return config.TLSConfig == nil || slices.ContainsFunc(config.Fallbacks, isPlain)
}

// translateQuery rewrites the query of another driver's URL for pgx.
func translateQuery(query string) (string, error) {
	var pairs []string
	for pair := range strings.SplitSeq(strings.ReplaceAll(query, "&amp;", "&"), "&") {
		translated, err := translateParam(pair)
		if err != nil {
			return "", err
		}
		if translated != "" {
			pairs = append(pairs, translated)
		}
	}
	// pgx obeys the last mode, but one that only asks for TLS must not turn a verification off.
	verifies := func(pair string) bool { return strings.HasPrefix(pair, "sslmode=verify-") }
	if i := slices.IndexFunc(pairs, verifies); i >= 0 {
		for j := i; j < len(pairs); j++ {
			if pairs[j] == "ssl=true" || pairs[j] == "sslmode=require" {
				pairs[j] = pairs[i]
			}
		}
	}
	return strings.Join(pairs, "&"), nil
}

// translateParam returns NAME=VALUE for pgx, or "" if the relay has no use for the parameter.
func translateParam(pair string) (string, error) {
	name, value, _ := strings.Cut(pair, "=")
	lower := strings.ToLower(name)
	switch {
	case lower == "options" || lower == "password":
		return lower + "=" + strings.NewReplacer("=", "%3D", " ", "%20").Replace(value), nil
	case paramNames[lower] != "":
		return paramNames[lower] + pair[len(name):], nil
	case strings.Contains(pair, "@"):
		return pair, nil // It may be the end of a password, which isMisread has to see.
	case slices.Contains([]string{"ssl", "sslmode", "sslaccept", "requiressl"}, lower):
		return translateTLS(lower, strings.ToLower(value)), nil
	case lower == "targetservertype" && value != "any":
		return "target_session_attrs=primary", nil // The relay cannot work on a standby.
	case lower == "sslfactory" && plainFactory.MatchString(value):
		return "", nil
	case slices.Contains(unsupportedParams, lower):
		return "", fmt.Errorf("the relay does not support %s in the database URL; use a host, "+
			"sslmode, sslrootcert, sslcert and sslkey instead", lower)
	case camelCase.MatchString(name) && !slices.Contains(serverSettings, lower):
		return "", nil
	}
	return pair, nil
}

// translateTLS returns a pair or "". pgx rejects an unknown mode.
func translateTLS(name, value string) string {
	switch name + "=" + value {
	case "ssl=", "ssl=true", "ssl=1", "requiressl=1":
		return "ssl=true"
	case "ssl=false", "ssl=0", "requiressl=0", "sslaccept=accept_invalid_certs":
		return ""
	case "ssl=no-verify", "sslmode=no-verify":
		return "sslmode=require"
	case "sslaccept=strict":
		return "sslmode=verify-full"
	}
	return "sslmode=" + strings.ReplaceAll(value, "_", "-")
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
			shown += name + "=" + value
		}
	}
	for _, other := range config.Fallbacks {
		shown += other.Host
	}
	// The second test finds parameters behind a wrong separator, as in /shop;password=x.
	return strings.Contains(shown, "@") ||
		strings.Contains(strings.ToLower(config.User+shown), "password=")
}
