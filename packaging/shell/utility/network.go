package utility

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

func hostname(args []string) error {
	o, _, err := parse(args, "fis")
	if err != nil {
		return err
	}
	name, err := os.Hostname()
	switch {
	case err != nil:
	case o.has('s'):
		name, _, _ = strings.Cut(name, ".")
	case o.has('f'):
		name, err = net.LookupCNAME(name)
	case o.has('i'):
		var addresses []string
		addresses, err = net.LookupHost(name)
		name = strings.Join(addresses, " ")
	}
	if err == nil {
		fmt.Println(strings.TrimSuffix(name, "."))
	}
	return err
}

// dial opens a TCP connection, and uses the timeout as its deadline.
func dial(host, port, timeout string) (net.Conn, error) {
	d, err := duration(cmp.Or(timeout, "900"))
	if err != nil {
		return nil, err
	}
	c, err := net.DialTimeout("tcp", net.JoinHostPort(host, port), d)
	if err != nil {
		return nil, err
	}
	return c, c.SetDeadline(time.Now().Add(d))
}

func nc(args []string) error {
	o, words, err := parse(args, "vzw:")
	if err != nil {
		return err
	}
	if len(words) != 2 {
		return errors.New("give a host and a port")
	}
	c, err := dial(words[0], words[1], o['w'])
	if err != nil {
		if o.has('v') || !o.has('z') {
			fmt.Fprintln(os.Stderr, "nc:", err)
		}
		return ErrFalse
	}
	defer c.Close()
	if o.has('z') {
		return nil
	}
	go func() {
		_, _ = io.Copy(c, os.Stdin)
		_ = c.(*net.TCPConn).CloseWrite()
	}()
	_, err = io.Copy(os.Stdout, c)
	return err
}

// wget requests a URL for a health check. It implements HTTP/1.0 itself, because net/http would
// double the size of the program.
func wget(args []string) error {
	spider := slices.Contains(args, "--spider")
	o, words, err := parse(slices.DeleteFunc(args, func(a string) bool { return a == "--spider" }), "qO:T:")
	if err != nil {
		return err
	}
	if len(words) != 1 || !strings.HasPrefix(words[0], "http://") || !spider && o['O'] != "-" {
		return errors.New("give --spider or -O-, and one address with http://")
	}
	u, err := url.Parse(words[0])
	if err != nil {
		return err
	}
	c, err := dial(u.Hostname(), cmp.Or(u.Port(), "80"), o['T'])
	if err != nil {
		return err
	}
	defer c.Close()
	fmt.Fprintf(c, "GET %s HTTP/1.0\r\nHost: %s\r\n\r\n", u.RequestURI(), u.Host)
	answer := textproto.NewReader(bufio.NewReader(c))
	status, err := answer.ReadLine()
	if err != nil {
		return err
	}
	if _, err := answer.ReadMIMEHeader(); err != nil {
		return err
	}
	_, status, _ = strings.Cut(status, " ")
	if !strings.HasPrefix(status, "2") {
		reason, _ := answer.ReadLine()
		return fmt.Errorf("%s: %s", status, reason)
	}
	if !spider {
		_, err = io.Copy(os.Stdout, answer.R)
	}
	return err
}
