// Package endpoint parses node addresses with the same rules as the holdfast command.
package endpoint

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	defaultPort = "7400"
	countMax    = 100
)

var hostName = regexp.MustCompile(`^[A-Za-z0-9_.-]+$`)

// ParseList splits text at commas and spaces, and returns each distinct endpoint as HOST:PORT.
func ParseList(text string) ([]string, error) {
	parts := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	if len(parts) == 0 {
		return nil, errors.New("no endpoint is given; write HOST:PORT, as in 127.0.0.1:7400")
	}
	if len(parts) > countMax {
		return nil, fmt.Errorf("there are %d endpoints, and the limit is %d", len(parts), countMax)
	}
	if strings.ContainsAny(text, "@?=") {
		return nil, errors.New("the endpoint is not shown, because it may contain a password; " +
			"write HOST:PORT and nothing else")
	}
	var addresses []string
	for _, part := range parts {
		address, err := Parse(part)
		if err != nil {
			return nil, fmt.Errorf("endpoint %q: %w", part, err)
		}
		if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

// Parse returns one endpoint as HOST:PORT. The default port is 7400.
func Parse(text string) (string, error) {
	if scheme, _, found := strings.Cut(text, "://"); found {
		return "", fmt.Errorf("write HOST:PORT, without %s://", scheme)
	}
	if strings.Count(text, ":") > 1 && !strings.ContainsAny(text, "[]") {
		return parseBareIPv6(text)
	}
	if !strings.Contains(text, ":") || strings.HasSuffix(text, "]") {
		text += ":" + defaultPort
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil || !(hostName.MatchString(host) || isIPv6(host)) {
		return "", errors.New("write HOST:PORT or [ADDRESS]:PORT, and nothing else")
	}
	if !isPort(port) {
		return "", fmt.Errorf("%q is not a port number from 1 to 65535", port)
	}
	return net.JoinHostPort(host, port), nil
}

// IsLocal reports whether a result of [Parse] is certainly on this machine. It resolves no names.
func IsLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}

func parseBareIPv6(text string) (string, error) {
	colon := strings.LastIndexByte(text, ':')
	host, port := text[:colon], text[colon+1:]
	switch hasPort := isIPv6(host) && isPort(port); {
	case hasPort && isIPv6(text):
		return "", fmt.Errorf("the last part may be a port; write [%s]:%s or [%s]", host, port, text)
	case hasPort:
		return net.JoinHostPort(host, port), nil
	case isIPv6(text):
		return net.JoinHostPort(text, defaultPort), nil
	}
	return "", errors.New("this is neither HOST:PORT nor an IPv6 address")
}

func isIPv6(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is6()
}

func isPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}
