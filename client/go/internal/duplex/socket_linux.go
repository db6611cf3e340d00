package duplex

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// rawSocket reads and writes without telling the scheduler, which is safe because the socket never
// blocks. In an idle program, an ordinary read would first wake the runtime's monitor thread.
// Waits and deadlines still go through the network poller.
type rawSocket struct {
	net.Conn
	raw syscall.RawConn
}

func newSocket(conn *net.TCPConn) net.Conn {
	raw, err := conn.SyscallConn()
	if err != nil {
		return conn
	}
	return rawSocket{conn, raw}
}

func (s rawSocket) Read(buffer []byte) (int, error) {
	n, err := transfer(s.raw.Read, syscall.SYS_READ, buffer)
	if n == 0 && err == nil && len(buffer) > 0 {
		return 0, io.EOF
	}
	return n, err
}

func (s rawSocket) Write(data []byte) (written int, err error) {
	for n := 0; written < len(data) && err == nil; written += n {
		n, err = transfer(s.raw.Write, syscall.SYS_WRITE, data[written:])
	}
	return written, err
}

// readable reports whether a read would return at once: with data, the end or an error.
func readable(conn net.Conn) bool {
	socket, ok := conn.(rawSocket)
	if !ok {
		return false
	}
	const pollIn = 1
	var ready uintptr
	var errno syscall.Errno
	err := socket.raw.Control(func(fd uintptr) {
		request := struct {
			fd              int32
			events, results int16
		}{fd: int32(fd), events: pollIn}
		var noWait syscall.Timespec
		ready, _, errno = syscall.RawSyscall6(syscall.SYS_PPOLL,
			uintptr(unsafe.Pointer(&request)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	})
	return err != nil || errno == 0 && ready > 0
}

// transfer makes one system call succeed or fail. whenReady repeats it until the socket is ready.
func transfer(whenReady func(func(fd uintptr) bool) error, call uintptr, data []byte) (int, error) {
	var count uintptr
	var errno syscall.Errno
	err := whenReady(func(fd uintptr) bool {
		for errno = syscall.EINTR; errno == syscall.EINTR; {
			count, _, errno = syscall.RawSyscall(
				call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(data))), uintptr(len(data)))
		}
		return errno != syscall.EAGAIN
	})
	if err != nil {
		return 0, err
	}
	if errno != 0 {
		return 0, errno
	}
	return int(count), nil
}
