package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"holdfast.example/holdfast/outbox"
	"holdfast.example/holdfast/relay"
)

const usage = `Moves jobs from a PostgreSQL outbox table to a Holdfast cluster, exactly once.

Usage: holdfast-relay [COMMAND] [FLAGS]

  run       relay until SIGINT or SIGTERM (the default)
  migrate   create the outbox table unless it exists
  schema    print the SQL that creates it, for a migration tool
  status    show each queue's waiting rows, lag and refused rows

  --database URL           default: DATABASE_URL. Other users can see a password in a flag
  --table [SCHEMA.]NAME    default: holdfast_outbox
  --poll DURATION          how often to look for rows without a notification; default: 1s
  --listen-http HOST:PORT  serve /metrics, /healthz and /readyz; default: none
  --log-format text|json   default: text
  --endpoint HOST:PORT,..  default: HOLDFAST_ENDPOINT, else 127.0.0.1:7400
  --token-file FILE        default: HOLDFAST_TOKEN_FILE, else the token in HOLDFAST_TOKEN
  --tls                    default: HOLDFAST_USE_TLS. The flags below imply it
  --ca FILE                default: HOLDFAST_CA, else the system's certificates
  --cert FILE, --key FILE  default: HOLDFAST_CERT, HOLDFAST_KEY
  --server-name NAME       default: HOLDFAST_SERVER_NAME, else the endpoint's host
  --version                print the version and exit
`

type settings struct {
	relay.Config
	command, endpoint, tokenFile string
	listenHTTP                   string
	useTLS, wantsVersion         bool
	ca, cert, key, serverName    string
}

func variable(name string) string { return strings.TrimSpace(os.Getenv(name)) }

func parseSettings(arguments []string) (*settings, error) {
	s := &settings{command: "run"}
	s.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
	switch value := variable("HOLDFAST_USE_TLS"); strings.ToLower(value) {
	case "1", "true", "yes", "on":
		s.useTLS = true
	case "", "0", "false", "no", "off":
	default:
		return nil, fmt.Errorf("HOLDFAST_USE_TLS is %q, but must be true or false", value)
	}
	flags := s.flags()
	err := flags.Parse(arguments)
	if err == nil && flags.NArg() > 0 {
		s.command = flags.Arg(0)
		err = flags.Parse(flags.Args()[1:])
	}
	if err != nil {
		return nil, err
	}
	// A stray argument may be a URL with a password, so the message does not quote it.
	if commands[s.command] == nil || flags.NArg() > 0 {
		return nil, errors.New("the only argument is a command: run, migrate, schema or status")
	}
	s.useTLS = s.useTLS || impliesTLS(flags)
	return s, nil
}

// impliesTLS also counts flags with an empty value, such as --ca "$CA" with an unset variable.
// Otherwise that mistake would send the token in plain text.
func impliesTLS(flags *flag.FlagSet) bool {
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	return !given["tls"] && (given["ca"] || given["cert"] || given["key"] || given["server-name"])
}

func (s *settings) flags() *flag.FlagSet {
	flags := flag.NewFlagSet("holdfast-relay", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	endpoint := cmp.Or(variable("HOLDFAST_ENDPOINT"), "127.0.0.1:7400")
	flags.StringVar(&s.Database, "database", variable("DATABASE_URL"), "")
	flags.StringVar(&s.endpoint, "endpoint", endpoint, "")
	flags.StringVar(&s.tokenFile, "token-file", variable("HOLDFAST_TOKEN_FILE"), "")
	flags.BoolVar(&s.useTLS, "tls", s.useTLS, "")
	flags.StringVar(&s.ca, "ca", variable("HOLDFAST_CA"), "")
	flags.StringVar(&s.cert, "cert", variable("HOLDFAST_CERT"), "")
	flags.StringVar(&s.key, "key", variable("HOLDFAST_KEY"), "")
	flags.StringVar(&s.serverName, "server-name", variable("HOLDFAST_SERVER_NAME"), "")
	flags.BoolVar(&s.wantsVersion, "version", false, "")
	flags.Func("table", "", func(text string) (err error) {
		s.Table, err = outbox.ParseTable(text)
		return err
	})
	flags.Func("poll", "", func(text string) (err error) {
		s.Poll, err = time.ParseDuration(strings.TrimSpace(text))
		if err != nil || s.Poll < time.Millisecond {
			return errors.New("it must be at least 1ms and have a unit, such as 100ms or 5s")
		}
		return nil
	})
	flags.Func("listen-http", "", func(text string) error {
		if s.listenHTTP = strings.TrimSpace(text); s.listenHTTP == "" || s.listenHTTP == "none" {
			s.listenHTTP = ""
		} else if _, port, err := net.SplitHostPort(s.listenHTTP); err != nil || port == "" {
			return errors.New("it must be HOST:PORT, such as 127.0.0.1:7490, or none")
		}
		return nil
	})
	flags.Func("log-format", "", func(text string) error {
		if text == "json" {
			s.Logger = slog.New(slog.NewJSONHandler(os.Stderr, nil))
		} else if text != "text" {
			return errors.New("it must be text or json")
		}
		return nil
	})
	return flags
}
