package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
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
	options := []holdfast.ClientOption{
		token, holdfast.WithLogger(s.Logger), holdfast.WithTimeout(2 * time.Minute),
	}
	if encryption != nil {
		options = append(options, holdfast.WithTLS(encryption))
	}
	return holdfast.Connect(s.endpoint, options...)
}

// readToken runs for each call, so a token can be replaced without a restart.
func (s *settings) readToken(context.Context) (string, error) {
	text, err := readText("--token-file", s.tokenFile)
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(string(text))
	isForeign := func(r rune) bool { return r <= ' ' || r > '~' }
	if token == "" || strings.ContainsFunc(token, isForeign) {
		return "", fmt.Errorf("--token-file %s must hold one token and nothing else", s.tokenFile)
	}
	return token, nil
}

// readText returns a file without its byte order mark, and with \n between its lines.
func readText(flag, path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("could not read %s: %w", flag, err)
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, fmt.Errorf("%s %s is binary or UTF-16; save it as UTF-8 text", flag, path)
	}
	// Joined certificates can each have a mark.
	clean := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n")
	return []byte(clean.Replace(string(text))), nil
}

func (s *settings) keyPair() (tls.Certificate, error) {
	if s.cert == "" || s.key == "" {
		return tls.Certificate{}, errors.New("they work only together")
	}
	cert, certErr := readText("--cert", s.cert)
	key, keyErr := readText("--key", s.key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// tlsConfig returns nil if TLS is off.
func (s *settings) tlsConfig() (*tls.Config, error) {
	if !s.useTLS && s.ca+s.cert+s.key+s.serverName == "" {
		return nil, nil
	}
	config := &tls.Config{ServerName: s.serverName}
	if s.ca != "" {
		text, err := readText("--ca", s.ca)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--ca %s has no certificate in PEM format", s.ca)
		}
	}
	if s.cert+s.key != "" {
		pair, err := s.keyPair()
		if err != nil {
			return nil, fmt.Errorf("could not load --cert %q with --key %q: %w", s.cert, s.key, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
