package relay

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestFormsOfTheDatabaseSettingAgree(t *testing.T) {
	for _, text := range []string{
		" postgresql://app:p%40ss@127.0.0.1/shop\r\n",
		"postgresql+psycopg2://app:p%40ss@127.0.0.1/shop",
		"jdbc:postgresql://127.0.0.1/shop?user=app&password=p@ss&prepareThreshold=0&ssl=false",
		"jdbc:postgresql:shop?user=app&amp;password=p%40ss&stringtype=unspecified",
		"r2dbc:pool:postgresql://app:p%40ss@127.0.0.1/shop?maxSize=5",
		"host=127.0.0.1 user=app password=p@ss dbname=shop",
		"host='127.0.0.1' user='app' password='p@ss' dbname='shop'",
	} {
		config, err := parseDatabase(text)
		if err != nil || config.ConnConfig.Password != "p@ss" ||
			config.ConnConfig.Database != "shop" || len(config.ConnConfig.RuntimeParams) != 2 {
			t.Errorf("%q was misread: %v", text, err)
		}
	}
}

// Errors of a connection show its host, user, database and the parameters that the server refuses.
func TestUnescapedPasswordIsNeverShown(t *testing.T) {
	pieces := []string{"secret", "secret", "12", "@", "/", "?", "#", "%", ":", " ", "=", "&", ",",
		"?aB=", "?ssl="}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var password string
		for range 1 + random.IntN(5) {
			password += pieces[random.IntN(len(pieces))]
		}
		config, err := parseDatabase("postgres://app:" + password + "@127.0.0.1/shop")
		shown := fmt.Sprint(err)
		if err == nil {
			conn := config.ConnConfig
			shown = fmt.Sprint(conn.Host, conn.User, conn.Database, conn.RuntimeParams)
		}
		if strings.Contains(shown, "secret") {
			t.Fatalf("the password %q is in %q", password, shown)
		}
	}
}

func TestPasswordBehindAWrongSeparatorIsNeverShown(t *testing.T) {
	for _, text := range []string{
		"jdbc:postgresql://127.0.0.1/shop;user=app;password=secret",
		"jdbc:postgresql://127.0.0.1/shop&password=secret",
		"jdbc:postgresql://127.0.0.1/shop?user=app?password=secret",
		"Host=127.0.0.1;Username=app;Password=secret",
		"DATABASE_URL=postgres://127.0.0.1/shop?password=secret",
	} {
		if _, err := parseDatabase(text); err != errDatabase {
			t.Errorf("%q gives %v", text, err)
		}
	}
}

func TestPasswordThatLooksLikeAQueryIsUnchanged(t *testing.T) {
	config, err := parseDatabase("postgres://app:a?bB=1&ssl@127.0.0.1/shop")
	if err != nil || config.ConnConfig.Password != "a?bB=1&ssl" {
		t.Errorf("the password was misread: %v", err)
	}
}

func TestParametersOfJDBCKeepTheirMeaning(t *testing.T) {
	config, err := parseDatabase("jdbc:postgresql://127.0.0.1/shop?ApplicationName=shop" +
		"&connectTimeout=3&targetServerType=primary&currentSchema=app&TimeZone=UTC" +
		"&options=-c work_mem=8MB&password=YQ==")
	if err != nil {
		t.Fatal(err)
	}
	conn := config.ConnConfig
	want := "map[TimeZone:UTC application_name:shop client_encoding:UTF8 " +
		"options:-c work_mem=8MB search_path:app]"
	if got := fmt.Sprint(conn.RuntimeParams); got != want {
		t.Errorf("the server gets %s", got)
	}
	if conn.ConnectTimeout != 3*time.Second || conn.ValidateConnect == nil ||
		conn.Password != "YQ==" {
		t.Errorf("the timeout, the server type or the password is lost")
	}
}

func TestURLThatAsksForTLSGetsItOrAnError(t *testing.T) {
	for query, want := range map[string]string{
		"ssl": "encrypted", "ssl=true": "encrypted", "ssl=1": "encrypted",
		"ssl=require": "encrypted", "sslMode=REQUIRE": "encrypted", "requiressl=1": "encrypted",
		"sslmode=no-verify": "encrypted", "ssl=false&sslmode=require": "encrypted",
		"ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory": "encrypted",

		"sslmode=verify-full&ssl=true": "verified", "ssl=true&sslMode=VERIFY_FULL": "verified",
		"sslaccept=strict&sslmode=require": "verified",

		"ssl=please": "error", "socketFactory=a.B": "error", "ssl=true&sslfactory=a.B": "error",
		"ssl=false": "optional", "ssl=disable": "optional",
	} {
		if got := protection("jdbc:postgresql://127.0.0.1/shop?" + query); got != want {
			t.Errorf("%s gives %s, not %s", query, got, want)
		}
	}
}

func TestSecureSchemeOfR2DBCGetsTLSOrAnError(t *testing.T) {
	for query, want := range map[string]string{
		"": "verified", "?maxSize=5": "verified", "?ssl=true": "verified", "?ssl=false": "verified",
		"?sslMode=require": "encrypted", "?sslMode=disable": "error", "?sslMode=prefer": "error",
	} {
		for _, scheme := range []string{"r2dbcs:postgresql", "r2dbcs:pool:postgres"} {
			if got := protection(scheme + "://app:p@127.0.0.1/shop" + query); got != want {
				t.Errorf("%s with %q gives %s, not %s", scheme, query, got, want)
			}
		}
	}
}

func protection(url string) string {
	config, err := parseDatabase(url)
	switch {
	case err != nil:
		return "error"
	case config.ConnConfig.TLSConfig == nil || len(config.ConnConfig.Fallbacks) > 0:
		return "optional"
	case config.ConnConfig.TLSConfig.InsecureSkipVerify:
		return "encrypted"
	}
	return "verified"
}
