package main

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"time"
)

const (
	signedHeaders = "amz-sdk-invocation-id;content-type;host;x-amz-date;x-amz-target"
	// Shorter than the 15 minutes for which a signature's date is valid.
	connectionLifetime = 10 * time.Minute
)

// A connection makes signed calls in SQS's JSON protocol. An SDK would cost more than the servers.
type connection struct {
	socket                      net.Conn
	reader                      *bufio.Reader
	address, keyID, date, scope string
	signer                      hash.Hash
	request, answer             []byte
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect(address string) *connection {
	socket := must(net.Dial("tcp", address))
	must(0, socket.SetDeadline(time.Now().Add(connectionLifetime)))
	date := time.Now().UTC().Format("20060102T150405Z")
	signer := hmac.New(sha256.New, []byte("AWS4"+os.Getenv("AWS_SECRET_ACCESS_KEY")))
	for _, part := range []string{date[:8], "us-east-1", "sqs", "aws4_request"} {
		signer.Write([]byte(part))
		signer = hmac.New(sha256.New, signer.Sum(nil))
	}
	return &connection{
		socket: socket, reader: bufio.NewReaderSize(socket, 16<<10), address: address,
		keyID: os.Getenv("AWS_ACCESS_KEY_ID"), date: date, signer: signer,
		scope: date[:8] + "/us-east-1/sqs/aws4_request",
	}
}

func (c *connection) appendHeaders(to []byte, action string, id uint64, end string) []byte {
	return fmt.Appendf(to, "amz-sdk-invocation-id:%08x-0000-4000-8000-%012x%s"+
		"content-type:application/x-amz-json-1.0%shost:%s%sx-amz-date:%s%sx-amz-target:AmazonSQS.%s%s",
		id>>32, uint32(id), end, end, c.address, end, c.date, end, action, end)
}

// call returns the answer's body, which is valid until the next call. Any error ends the program.
func (c *connection) call(action string, body []byte) []byte {
	id, digest := rand.Uint64(), sha256.Sum256(body)
	text := c.appendHeaders(append(c.request[:0], "POST\n/\n\n"...), action, id, "\n")
	digest = sha256.Sum256(fmt.Appendf(text, "\n"+signedHeaders+"\n%x", digest[:]))
	c.signer.Reset()
	fmt.Fprintf(c.signer, "AWS4-HMAC-SHA256\n%s\n%s\n%x", c.date, c.scope, digest[:])

	text = c.appendHeaders(append(text[:0], "POST / HTTP/1.1\r\n"...), action, id, "\r\n")
	c.request = fmt.Appendf(text, "authorization:AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders="+
		signedHeaders+", Signature=%x\r\ncontent-length:%d\r\n\r\n%s",
		c.keyID, c.scope, c.signer.Sum(digest[:0]), len(body), body)
	must(c.socket.Write(c.request))
	if !c.readAnswer() {
		log.Fatalf("%s failed: %s", action, c.answer)
	}
	return c.answer
}

func (c *connection) readAnswer() (ok bool) {
	line := must(c.reader.ReadSlice('\n'))
	ok = bytes.HasPrefix(line, []byte("HTTP/1.1 200"))
	size := 0
	for ; len(line) > len("\r\n"); line = must(c.reader.ReadSlice('\n')) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		if bytes.EqualFold(name, []byte("content-length")) {
			size = must(strconv.Atoi(string(bytes.TrimSpace(value))))
		}
	}
	c.answer = append(c.answer[:0], make([]byte, size)...)
	must(io.ReadFull(c.reader, c.answer))
	return ok
}

// values returns each string member with this name, at any depth of compact JSON. It keeps escapes,
// and the values must contain no quotes.
func values(answer []byte, name string) [][]byte {
	found, key := make([][]byte, 0, 10), []byte(name+`":"`)
	for {
		before, after, ok := bytes.Cut(answer, key)
		if !ok {
			return found
		}
		var value []byte
		value, answer, _ = bytes.Cut(after, []byte(`"`))
		if bytes.HasSuffix(before, []byte(`"`)) {
			found = append(found, value)
		}
	}
}
