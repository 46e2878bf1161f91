package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
)

const (
	maxAnswerBytes = 32 << 20
	contentType    = "application/vnd.schemaregistry.v1+json"
)

type request struct {
	method string
	path   []string // the unescaped segments of the path
	query  url.Values
	body   any
}

// mayRepeat reports whether the request may be retried after err. A DELETE that may have reached
// the registry is not retried: deleting "latest" twice would delete two versions.
func (r request) mayRepeat(err error) bool {
	return errors.Is(err, ErrNotThere) || errors.Is(err, ErrUnavailable) && r.method != http.MethodDelete
}

// target returns the escaped path and query. It refuses the segments "", "." and "..", because a
// server or proxy that cleans the path would address a different resource.
func (r request) target() (string, error) {
	var target strings.Builder
	for _, segment := range r.path {
		if segment == "" || segment == "." || segment == ".." {
			return "", fmt.Errorf("%q cannot be the name of a subject", segment)
		}
		target.WriteString("/" + url.PathEscape(segment))
	}
	if len(r.query) > 0 {
		target.WriteString("?" + r.query.Encode())
	}
	return target.String(), nil
}

// exchange sends a request to one node, and decodes the response into answer. It uses the transport
// without an http.Client, so that redirects are not followed and credentials never reach another
// address.
func (c *Client) exchange(ctx context.Context, n node, r request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	req, err := c.newRequest(ctx, n, r)
	if err != nil {
		return err
	}
	status, body, err := c.roundTrip(req)
	switch {
	case err != nil && ctx.Err() != nil:
		return n.unavailable(fmt.Errorf("no answer came within %v", c.options.Timeout))
	case errors.Is(err, io.EOF):
		return n.unavailable(
			errors.New("it has closed the connection; check that this is the port of a registry, and whether it needs https"))
	case err != nil:
		return n.unavailable(err)
	case len(body) > maxAnswerBytes:
		return fmt.Errorf("the answer of %s has more than %d MB", n.url, maxAnswerBytes>>20)
	case status/100 != 2:
		return n.refusal(status, body)
	case answer != nil && json.Unmarshal(body, answer) != nil:
		return n.unavailable(errors.New("the answer is not that of a schema registry; check the URL"))
	}
	return nil
}

func (c *Client) roundTrip(req *http.Request) (status int, body []byte, err error) {
	resp, err := c.options.Transport.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	return resp.StatusCode, body, err
}

func (c *Client) newRequest(ctx context.Context, n node, r request) (*http.Request, error) {
	target, err := r.target()
	if err != nil {
		return nil, err
	}
	var body bytes.Buffer
	if r.body != nil {
		if err := json.NewEncoder(&body).Encode(r.body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, r.method, n.url+target, &body)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, c.options.Header)
	req.Header.Set("Accept", contentType)
	req.Header.Set("Content-Type", contentType)
	// Some registries omit the guid from their responses unless this header is set.
	req.Header.Set("Confluent-Accept-Unknown-Properties", "true")
	return req, c.logIn(req, n)
}

func (c *Client) logIn(req *http.Request, n node) error {
	switch {
	case c.options.Token != nil:
		token, err := c.options.Token(req.Context())
		if err != nil {
			return n.unavailable(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
	case n.user != nil:
		password, _ := n.user.Password()
		req.SetBasicAuth(n.user.Username(), password)
	}
	return nil
}
