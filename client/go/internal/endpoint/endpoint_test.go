package endpoint

import (
	mathrand "math/rand/v2"
	"strings"
	"testing"
)

func TestEndpointsAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]string{
		" a:1, b ,a:1,\r\n": "a:1 b:7400",
		"::1 [::2] [::3]:9": "[::1]:7400 [::2]:7400 [::3]:9",
		"::1:17400":         "[::1]:17400",
	} {
		if got, err := ParseList(text); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		" ,": "no endpoint", "http://a:1": "without http://", "a:65536": "not a port",
		"a:": "not a port", ":1": "HOST:PORT", "me@a:1": "nothing else", "::1:7400": "[::1]:7400",
		strings.Repeat("a,", 101): "limit", "redis://u:secret,x@a": "is not shown",
	} {
		if _, err := ParseList(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v", text, err)
		}
	}
}

func TestRandomTextParsesToAFixedPoint(t *testing.T) {
	pieces := strings.Split("a|1|7400|:|::|[|]|%|.|/| |,|\xff|fe80", "|")
	random := mathrand.New(mathrand.NewPCG(1, 2))
	for range 100_000 {
		text := ""
		for range random.IntN(8) {
			text += pieces[random.IntN(len(pieces))]
		}
		addresses, _ := ParseList(text)
		for _, address := range addresses {
			if again, err := Parse(address); again != address {
				t.Fatalf("%q gives %q, and then %q, %v", text, address, again, err)
			}
		}
	}
}
