package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"holdfast.example/holdfast"
)

func (s *settings) connect() (*holdfast.Client, error) {
	encryption, err := s.tlsConfig()
	if err != nil {
		return nil, err
	}
	token := holdfast.WithToken(variable("HOLDFAST_TOKEN"))
	if s.tokenFile != "" {
		if _, err := s.readToken(context.Background()); err != nil {
			return nil, err
		}
		token = holdfast.WithTokenFunc(s.readToken)
	}
	// The relay sets a shorter deadline for each call, by its size.
	return holdfast.Connect(s.endpoint, token, holdfast.WithTLS(encryption),
		holdfast.WithLogger(s.Logger), holdfast.WithTimeout(2*time.Minute))
}

// readToken runs for each call, so a token can be replaced without a restart.
func (s *settings) readToken(context.Context) (string, error) {
	text, err := os.ReadFile(s.tokenFile)
	if err != nil {
		return "", fmt.Errorf("could not read --token-file: %w", err)
	}
	token := strings.TrimSpace(strings.TrimPrefix(string(text), "\ufeff"))
	if token == "" {
		return "", fmt.Errorf("--token-file %s is empty", s.tokenFile)
	}
	return token, nil
}

// tlsConfig returns nil if TLS is off.
func (s *settings) tlsConfig() (*tls.Config, error) {
	if !s.useTLS && s.ca+s.cert+s.key+s.serverName == "" {
		return nil, nil
	}
	config := &tls.Config{ServerName: s.serverName}
	if s.ca != "" {
		text, err := os.ReadFile(s.ca)
		if err != nil {
			return nil, fmt.Errorf("could not read --ca: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--ca %s has no certificate in PEM format", s.ca)
		}
	}
	if s.cert+s.key != "" {
		pair, err := tls.LoadX509KeyPair(s.cert, s.key)
		if err != nil {
			return nil, fmt.Errorf("could not load --cert %q with --key %q: %w", s.cert, s.key, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
