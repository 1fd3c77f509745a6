package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// A reply is a RESP2 value. The field kind holds its type byte, and text holds a string, an error
// message or the digits of an integer.
type reply struct {
	kind     byte
	null     bool
	text     string
	elements []reply
}

func (r reply) isError() bool { return r.kind == '-' }

// A connection is a RESP2 client that never sends a command twice. It must be closed after an error.
type connection struct {
	socket  net.Conn
	reader  *bufio.Reader
	timeout time.Duration
}

// dial connects to a node. The timeout also applies to each call of send and its replies.
func dial(address string, timeout time.Duration) (*connection, error) {
	socket, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	return &connection{socket, bufio.NewReader(socket), timeout}, nil
}

func (c *connection) close() { c.socket.Close() }

// send writes the commands as one pipeline.
func (c *connection) send(commands ...[]string) error {
	var out bytes.Buffer
	for _, command := range commands {
		fmt.Fprintf(&out, "*%d\r\n", len(command))
		for _, word := range command {
			fmt.Fprintf(&out, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	if err := c.socket.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	_, err := c.socket.Write(out.Bytes())
	return err
}

// receive returns the next reply. It returns an error only if the connection fails, and it fails the
// test if the server sends anything other than RESP.
func (c *connection) receive() (reply, error) {
	line, err := c.reader.ReadString('\n')
	if err != nil {
		return reply{}, err
	}
	r := reply{kind: line[0], text: strings.TrimSuffix(line[1:], "\r\n")}
	if r.kind == '+' || r.kind == '-' || r.kind == ':' {
		return r, nil
	}
	size, err := strconv.Atoi(r.text)
	if err != nil || (r.kind != '$' && r.kind != '*') {
		fail("%s sent a line that is not RESP: %q", c.socket.RemoteAddr(), line)
	}
	r.text, r.null = "", size < 0
	if r.null {
		return r, nil
	}
	if r.kind == '$' {
		data := make([]byte, size+2)
		_, err = io.ReadFull(c.reader, data)
		r.text = string(data[:size])
		return r, err
	}
	r.elements = make([]reply, size)
	for i := range r.elements {
		if r.elements[i], err = c.receive(); err != nil {
			return reply{}, err
		}
	}
	return r, nil
}

// call sends one command and returns its reply.
func (c *connection) call(command ...string) (reply, error) {
	if err := c.send(command); err != nil {
		return reply{}, err
	}
	return c.receive()
}

// callOnce sends one command on a new connection. It returns an error reply as an error.
func callOnce(address string, timeout time.Duration, command ...string) (string, error) {
	c, err := dial(address, timeout)
	if err != nil {
		return "", err
	}
	defer c.close()
	r, err := c.call(command...)
	if err == nil && r.isError() {
		err = fmt.Errorf("%s answered %s with %s", address, command[0], r.text)
	}
	return r.text, err
}
