// Package jobs defines what the producer and the worker share.
package jobs

import (
	"cmp"
	"os"

	"@GO_MODULE@"
)

// Mail is the data of one job.
type Mail struct {
	To string `json:"to"`
}

// Mails is the queue. It accepts only values of the type Mail.
const Mails = holdfast.Queue[Mail]("mail")

// Connect returns a client for the nodes in HOLDFAST_ENDPOINT.
func Connect() (*holdfast.Client, error) {
	endpoints := cmp.Or(os.Getenv("HOLDFAST_ENDPOINT"), "127.0.0.1:7400")
	return holdfast.Connect(endpoints, holdfast.WithToken(os.Getenv("HOLDFAST_TOKEN")))
}
