//go:build !linux

package duplex

import "net"

func newSocket(conn *net.TCPConn) net.Conn { return conn }
