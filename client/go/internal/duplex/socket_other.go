//go:build !linux

package duplex

import "net"

func newSocket(conn *net.TCPConn) net.Conn { return conn }

// readable cannot tell here, so only the next message notices that a stream has ended.
func readable(net.Conn) bool { return false }
