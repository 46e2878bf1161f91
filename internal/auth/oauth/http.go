package oauth

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/auth/proxy"
	"gregor/internal/auth/tls"
	"gregor/internal/base/charset"
	"gregor/internal/base/userfile"
)

const (
	// maxResponseBytes limits the size of a provider's response, and of a key or token file.
	maxResponseBytes = 1 << 20
	maxRedirects     = 10
)

// newHTTP returns an HTTP client for the identity provider, and warnings about its TLS settings.
// The JAAS options may contain ssl.* settings.
func newHTTP(s Settings, options map[string]string) (client *http.Client, warnings []string, err error) {
	connect, err := s.milliseconds("sasl.login.connect.timeout.ms")
	if err != nil {
		return nil, nil, err
	}
	read, err := s.milliseconds("sasl.login.read.timeout.ms")
	if err != nil {
		return nil, nil, err
	}
	settings, err := tlsSettings(s, options)
	if err != nil {
		return nil, nil, err
	}
	secure, err := tls.NewHTTPSClient(settings)
	if err != nil {
		return nil, nil, fmt.Errorf("TLS to the identity provider: %w", err)
	}
	routes, err := proxy.New(s)
	if err != nil {
		return nil, nil, err
	}
	return &http.Client{
		Timeout:       connect + read,
		Transport:     routes.Transport(&net.Dialer{Timeout: connect}, secure.Connect),
		CheckRedirect: s.checkRedirect,
	}, secure.Warnings(), nil
}

// tlsSettings returns the TLS settings for connections to the identity provider. As in Kafka, the
// ssl.* settings come from the JAAS options, and not from the listeners. The Java properties
// https.protocols and https.cipherSuites apply too, and a JAAS option can only narrow them.
func tlsSettings(s Settings, options map[string]string) (tls.Settings, error) {
	own := map[string]string{}
	maps.Copy(own, options)
	delete(own, "ssl.endpoint.identification.algorithm") // Kafka always verifies the provider's host name
	for property, key := range map[string]string{"https.protocols": "ssl.enabled.protocols", "https.cipherSuites": "ssl.cipher.suites"} {
		allowed := s.list(property)
		if allowed == nil {
			continue
		}
		if chosen := Settings(tls.Properties(options)).list(key); chosen != nil {
			allowed = slices.DeleteFunc(allowed, func(name string) bool { return !slices.Contains(chosen, name) })
		}
		if len(allowed) == 0 {
			return nil, fmt.Errorf("%s and the option %s of the login configuration have nothing in common; remove one of them",
				property, key)
		}
		own[key] = strings.Join(allowed, ",")
	}
	return func(key string) (string, bool) {
		if !strings.HasPrefix(key, "ssl.") {
			return s(key)
		}
		value, ok := own[key]
		return value, ok
	}, nil
}

// checkRedirect allows a redirect only to a URL that the allow list permits, and never from https
// to http.
func (s Settings) checkRedirect(next *http.Request, before []*http.Request) error {
	switch {
	case len(before) > maxRedirects:
		return fmt.Errorf("there are more than %d redirects", maxRedirects)
	case before[len(before)-1].URL.Scheme == "https" && next.URL.Scheme != "https":
		return errors.New("a redirect from https to http is not followed")
	case !s.allows(AllowedURLs, next.URL.String()):
		return fmt.Errorf("the provider redirects to this address, which is not in the list %s", AllowedURLs)
	}
	return nil
}

// ask sends a request, and returns the response body. Errors never quote the body, because it may
// contain a token.
func ask(client *http.Client, req *http.Request) (string, error) {
	resp, err := client.Do(req)
	if err != nil {
		client.CloseIdleConnections() // also cancels a pending dial, which would outlive the request
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %d %s", req.URL.Redacted(), resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	text, err := readText(resp.Body)
	if err != nil {
		return "", fmt.Errorf("the answer of %s: %w", req.URL.Redacted(), err)
	}
	return text, nil
}

func readFile(u *url.URL) (string, error) {
	path := filePath(u)
	data, err := userfile.Read(path, maxResponseBytes)
	if err != nil {
		return "", err
	}
	text, err := charset.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

func readText(r io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxResponseBytes+1))
	if err != nil {
		return "", err
	}
	if len(b) > maxResponseBytes {
		return "", errors.New("it has more than 1 MB")
	}
	return charset.Decode(b)
}
