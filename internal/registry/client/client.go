package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

// Options configure the addresses, credentials and retries of a Client.
type Options struct {
	// URLs are the addresses of the nodes of one registry. Each may contain a path, a user and a
	// password.
	URLs []string
	// Transport defaults to http.DefaultTransport. The caller must close its connections.
	Transport http.RoundTripper
	// User and Password are the credentials for HTTP Basic. They override the credentials in a URL.
	User, Password string
	// Token returns a bearer token, and is called for each request. If it is set, HTTP Basic is not
	// used.
	Token func(context.Context) (string, error)
	// Header is added to each request.
	Header http.Header
	// Timeout limits one request to one URL. The default is 30 s.
	Timeout time.Duration
	// Retries is the number of further passes over the URLs if no node is available. RetryWait is
	// the pause before each such pass.
	Retries   int
	RetryWait time.Duration
}

// Client sends requests to a registry, and fails over between its nodes. It caches nothing, and is
// safe for concurrent use.
type Client struct {
	options Options
	nodes   []node
	current atomic.Int64 // the index of the node that answered last
}

type node struct {
	url  string // the base URL without credentials, so that errors may include it
	user *url.Userinfo
}

// New validates the URLs, and returns a Client. It does not connect.
func New(o Options) (*Client, error) {
	if len(o.URLs) == 0 {
		return nil, errors.New("the schema registry has no URL")
	}
	if o.Transport == nil {
		o.Transport = http.DefaultTransport
	}
	o.Timeout = cmp.Or(o.Timeout, 30*time.Second)
	c := &Client{options: o}
	for _, text := range o.URLs {
		n, err := parseNode(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		if o.User != "" {
			n.user = url.UserPassword(o.User, o.Password)
		}
		c.nodes = append(c.nodes, n)
	}
	return c, nil
}

// KeepConnections makes a client of [FromProperties] keep up to n idle connections for a short
// time, which saves the handshakes with a distant registry. Call it before the first request.
func (c *Client) KeepConnections(n int) {
	if t, ok := c.options.Transport.(*http.Transport); ok && t.DisableKeepAlives {
		t.DisableKeepAlives = false
		t.MaxIdleConnsPerHost = n
		t.IdleConnTimeout = 15 * time.Second
	}
}

// parseNode splits a URL into its credentials and the rest. The error does not quote the URL, which
// may contain a password. URLs with "?", "#" or an "@" in the path are refused: they result from an
// unescaped password, whose parts would be mistaken for the host and the path.
func parseNode(text string) (node, error) {
	u, err := url.Parse(text)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if !isHTTP || strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
		return node{}, errors.New(
			"the URL of a schema registry must look like http://host:8081 or https://user:password@host:8081, with %XX for special characters in a password")
	}
	user := u.User
	u.User = nil
	return node{url: strings.TrimRight(u.String(), "/"), user: user}, nil
}

// do sends a request, and decodes the response into answer. It retries while no node is available,
// up to Options.Retries times.
func (c *Client) do(ctx context.Context, r request, answer any) error {
	for retries := 0; ; retries++ {
		err := c.tryNodes(ctx, r, answer)
		if !r.mayRepeat(err) || retries >= c.options.Retries {
			return err
		}
		if !clock.Sleep(ctx, c.options.RetryWait) {
			return ctx.Err()
		}
	}
}

func (c *Client) tryNodes(ctx context.Context, r request, answer any) (err error) {
	first := int(c.current.Load())
	for i := range c.nodes {
		index := (first + i) % len(c.nodes)
		err = c.exchange(ctx, c.nodes[index], r, answer)
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		if !errors.Is(err, ErrUnavailable) {
			c.current.Store(int64(index))
			return err
		}
		if !r.mayRepeat(err) {
			return fmt.Errorf("%w; the deletion may have succeeded, so check before you repeat it", err)
		}
	}
	if len(c.nodes) > 1 {
		return fmt.Errorf("all %d URLs have failed; %w", len(c.nodes), err)
	}
	return err
}
