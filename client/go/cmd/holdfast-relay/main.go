// Command holdfast-relay moves jobs from a PostgreSQL outbox table to a Holdfast cluster. See
// docs/transactions.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"text/tabwriter"

	"holdfast.example/holdfast/relay"
)

const version = "0.6.0"

var commands = map[string]func(context.Context, *settings) error{
	"run":     run,
	"status":  printStatus,
	"migrate": func(ctx context.Context, s *settings) error { return relay.Migrate(ctx, s.Config) },
	"schema": func(_ context.Context, s *settings) error {
		_, err := fmt.Print(s.Table.Schema())
		return err
	},
}

func main() {
	s, err := parseSettings(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		fmt.Print(usage)
		return
	}
	if err == nil && s.wantsVersion {
		fmt.Println("holdfast-relay", version)
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "holdfast-relay: %v; see --help\n", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process at once.
	if err := commands[s.command](ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, "holdfast-relay:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s *settings) error {
	cluster, err := s.connect()
	if err != nil {
		return err
	}
	defer cluster.Close()
	if s.listenHTTP != "" {
		if s.HTTP, err = net.Listen("tcp", s.listenHTTP); err != nil {
			return fmt.Errorf("could not open --listen-http: %w", err)
		}
	}
	return relay.Run(ctx, cluster, s.Config)
}

func printStatus(ctx context.Context, s *settings) error {
	queues, err := relay.Status(ctx, s.Config)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "QUEUE\tWAITING\tLAG\tREFUSED\tLAST ERROR")
	for _, q := range queues {
		quoted := strconv.Quote(q.Queue) // A refused name can contain control characters.
		fmt.Fprintf(table, "%s\t%d\t%.1fs\t%d\t%s\n",
			quoted[1:len(quoted)-1], q.Waiting, q.LagSeconds, q.Refused, q.LastError)
	}
	return table.Flush()
}
