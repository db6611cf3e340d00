// Package jobs defines what the producer and the worker share.
package jobs

import (
	"cmp"
	"crypto/tls"
	"os"
	"slices"
	"strings"

	"@GO_MODULE@"
)

// Mail is the data of one job.
type Mail struct {
	To string `json:"to"`
}

// Mails is the queue. It accepts only values of the type Mail.
const Mails = holdfast.Queue[Mail]("mail")

// Connect returns a client for the nodes in HOLDFAST_ENDPOINT. HOLDFAST_CA or HOLDFAST_USE_TLS
// turns TLS on.
func Connect() (*holdfast.Client, error) {
	options := []holdfast.ClientOption{holdfast.WithToken(os.Getenv("HOLDFAST_TOKEN"))}
	useTLS := strings.ToLower(os.Getenv("HOLDFAST_USE_TLS"))
	if ca := os.Getenv("HOLDFAST_CA"); ca != "" {
		options = append(options, holdfast.WithCAFile(ca))
	} else if !slices.Contains([]string{"", "0", "false", "no", "off"}, useTLS) {
		options = append(options, holdfast.WithTLS(&tls.Config{})) // the system's certificates
	}
	return holdfast.Connect(cmp.Or(os.Getenv("HOLDFAST_ENDPOINT"), "127.0.0.1:7400"), options...)
}
