package relay

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestFormsOfTheDatabaseSettingAgree(t *testing.T) {
	for _, text := range []string{
		" postgresql://app:p%40ss@127.0.0.1/shop\r\n",
		"postgresql+psycopg2://app:p%40ss@127.0.0.1/shop",
		"host=127.0.0.1 user=app password=p@ss dbname=shop",
	} {
		config, err := parseDatabase(text)
		if err != nil || config.ConnConfig.Password != "p@ss" ||
			config.ConnConfig.Database != "shop" {
			t.Errorf("%q was misread: %v", text, err)
		}
	}
}

// Errors of a connection show its host, user, database and the parameters that the server refuses.
func TestUnescapedPasswordIsNeverShown(t *testing.T) {
	pieces := []string{"secret", "secret", "12", "@", "/", "?", "#", "%", ":", " ", "=", "&", ","}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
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
