// Adds a job and runs it, with TLS, a token and tracing.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfastotel"
)

func main() {
	options := []holdfast.ClientOption{
		holdfast.WithToken(os.Getenv("HOLDFAST_TOKEN")),
		holdfastotel.Tracing(),
	}
	useTLS := strings.ToLower(os.Getenv("HOLDFAST_USE_TLS"))
	if ca := os.Getenv("HOLDFAST_CA"); ca != "" {
		options = append(options, holdfast.WithCAFile(ca))
	} else if !slices.Contains([]string{"", "0", "false", "no", "off"}, useTLS) {
		options = append(options, holdfast.WithTLS(&tls.Config{})) // the system's certificates
	}
	hf, err := holdfast.Connect(os.Getenv("HOLDFAST_ENDPOINT"), options...)
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()
	if _, err := hf.Enqueue(context.Background(), "mail", "anna"); err != nil {
		log.Fatal(err)
	}
	worker := holdfast.NewWorker(hf, nil)
	holdfast.Handle(worker, "mail", func(_ context.Context, job *holdfast.Job[string]) error {
		fmt.Println("to", job.Data)
		return nil
	})
	worker.Main()
}
