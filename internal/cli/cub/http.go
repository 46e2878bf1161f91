package cub

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
)

const maxBodyBytes = 1 << 20

var httpOptions = []option{
	{names: []string{"--secure"}, isSwitch: true},
	{names: []string{"--ignore-cert"}, isSwitch: true},
	{names: []string{"--username"}},
	{names: []string{"--password"}},
}

// serviceReady returns the action that waits until a path answers with a text in its body.
func serviceReady(path, text string) func(context.Context, *call) error {
	return func(ctx context.Context, c *call) error {
		scheme := "http://"
		if c.options["--secure"] == "true" {
			scheme = "https://"
		}
		return c.awaitURL(ctx, scheme+net.JoinHostPort(c.words[0], c.words[1])+path, text)
	}
}

func urlReady(ctx context.Context, c *call) error { return c.awaitURL(ctx, c.words[0], "") }

func (c *call) awaitURL(ctx context.Context, url, text string) error {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil || req.URL.Host == "" {
		return fmt.Errorf("%w: the address is malformed", errUsage)
	}
	if name, password := c.options["--username"], c.options["--password"]; name+password != "" {
		req.SetBasicAuth(name, password)
	}
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: c.options["--ignore-cert"] == "true"},
	}}
	return c.await(ctx, req.URL.Redacted(), func(ctx context.Context) error {
		resp, err := client.Do(req.WithContext(ctx))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxBodyBytes))
		if resp.StatusCode/100 != 2 || !strings.Contains(string(body), text) {
			return fmt.Errorf("it answers with status %d and %.200q", resp.StatusCode, body)
		}
		return err
	})
}

func portReady(ctx context.Context, c *call) error {
	address := net.JoinHostPort(c.words[0], c.words[1])
	return c.await(ctx, address, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
