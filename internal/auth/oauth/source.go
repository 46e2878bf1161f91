package oauth

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

// retryTokenAfter is how long the cached token is used after a failed refresh, before the next
// attempt.
const retryTokenAfter = 10 * time.Second

// Source provides the token with which a client logs in, and refreshes the token before it expires.
type Source struct {
	// Extensions are the SASL extensions that the client sends with the token.
	Extensions map[string]string

	// id identifies where the token comes from, and with which credentials. [Source.Keep] reuses
	// the cached token of another source only if their ids are equal.
	id     string
	inFile bool
	fetch  func(ctx context.Context) (string, error)
	window float64       // fraction of a token's lifetime after which it is refreshed
	buffer time.Duration // refresh at least this long before the token expires

	mu      sync.Mutex
	token   string
	renew   time.Time
	expires time.Time
}

// NewSource returns a Source for the settings and the options of the JAAS login module.
func NewSource(s Settings, options map[string]string) (*Source, error) {
	src := &Source{Extensions: map[string]string{}}
	unsecured, err := s.unsecured(LoginHandler, tokenURL)
	if err != nil {
		return nil, err
	}
	if _, err := s.class(validatorClass); err != nil {
		return nil, err
	}
	prefix := "extension_"
	if unsecured {
		prefix = "unsecuredLoginExtension_"
	}
	for name, value := range options {
		if name, ok := strings.CutPrefix(name, prefix); ok {
			src.Extensions[name] = value
		}
	}
	if src.window, err = strconv.ParseFloat(s.get("sasl.login.refresh.window.factor"), 64); err != nil {
		return nil, errors.New("sasl.login.refresh.window.factor is not a number")
	}
	buffer, err := s.number("sasl.login.refresh.buffer.seconds")
	if err != nil {
		return nil, err
	}
	src.buffer = time.Duration(buffer) * time.Second
	if unsecured {
		if _, err := makeUnsecured(options, time.Now()); err != nil {
			return nil, err
		}
		src.fetch = func(context.Context) (string, error) { return makeUnsecured(options, time.Now()) }
		return src, nil
	}
	address, err := s.address(tokenURL)
	if err != nil {
		return nil, err
	}
	class, err := s.class(retrieverClass)
	switch {
	case err != nil:
		return nil, err
	case class == "FileJwtRetriever" && !isFile(address), class == "ClientCredentialsJwtRetriever" && isFile(address):
		return nil, fmt.Errorf("%s cannot be used with %s", retrieverClass, tokenURL)
	case isFile(address):
		src.id, src.inFile = address.String(), true
		src.fetch = func(context.Context) (string, error) {
			text, err := readFile(address)
			return strings.TrimSpace(text), err
		}
		return src, nil
	}
	e, err := newEndpoint(s, options, address)
	if err != nil {
		return nil, err
	}
	src.fetch, src.id = e.token, strings.Join([]string{address.String(), e.id, e.secret, e.scope}, "\x00")
	return src, nil
}

// CheckFile returns an error if the source is a file that contains no well-formed token.
func (s *Source) CheckFile() error {
	if !s.inFile {
		return nil
	}
	token, err := s.fetch(context.Background())
	if err == nil {
		_, err = expiryOf(token)
	}
	if err != nil {
		return fmt.Errorf("%s=%s: %w", tokenURL, s.id, err)
	}
	return nil
}

// Keep takes over the cached token of old, if both sources have the same address and credentials.
// old may be nil.
func (s *Source) Keep(old *Source) {
	if old == nil || old == s || s.id == "" || s.id != old.id {
		return
	}
	old.mu.Lock()
	token, renew, expires := old.token, old.renew, old.expires
	old.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token, s.renew, s.expires = token, renew, expires
}

// Token returns the current token, and refreshes it if that is due. If the refresh fails, it
// returns the cached token until that token expires. A token file is read on every call.
func (s *Source) Token(ctx context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	isValid := now.Before(s.expires)
	if isValid && now.Before(s.renew) && !s.inFile {
		return s.token, nil
	}
	// If the cached token is still valid, give the refresh only half of the time until ctx expires.
	// If the refresh hangs, there is still time to log in with the cached token.
	if deadline, ok := ctx.Deadline(); ok && isValid {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, deadline.Sub(now)/2)
		defer cancel()
	}
	token, err := s.fetch(ctx)
	var expires time.Time
	if err == nil {
		expires, err = expiryOf(token)
	}
	switch {
	case err == nil:
		life := expires.Sub(now)
		s.token, s.expires, s.renew = token, expires, now.Add(time.Duration(float64(life)*s.window))
		if latest := expires.Add(-s.buffer); latest.After(now) && latest.Before(s.renew) {
			s.renew = latest
		}
	case isValid:
		s.renew = time.Now().Add(retryTokenAfter)
	default:
		return "", fmt.Errorf("there is no token to log in with: %w", err)
	}
	return s.token, nil
}

// expiryOf returns the expiry time of a token, without verifying the token.
func expiryOf(token string) (time.Time, error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return time.Time{}, errors.New("the token is not a JSON Web Token, which has three parts with dots between them")
	}
	claims, err := decode(parts[1])
	if err != nil {
		return time.Time{}, err
	}
	expires, ok := timeOf(claims[expiresClaim])
	if !ok {
		return time.Time{}, errors.New("the token does not say when it expires (claim exp)")
	}
	return expires, nil
}

// endpoint is a provider's token endpoint for the client credentials grant (RFC 6749, 4.4).
type endpoint struct {
	address           *url.URL
	client            *http.Client
	id, secret, scope string
}

func newEndpoint(s Settings, options map[string]string, address *url.URL) (*endpoint, error) {
	if s.get("sasl.oauthbearer.assertion.file") != "" || s.get("sasl.oauthbearer.assertion.claim.iss") != "" {
		return nil, errors.New(
			"sasl.oauthbearer.assertion.* is not supported; use sasl.oauthbearer.client.credentials.client.id and .client.secret")
	}
	either := func(setting, name string) string {
		return cmp.Or(s.get(setting), strings.TrimSpace(options[name]))
	}
	e := &endpoint{
		address: address, id: either("sasl.oauthbearer.client.credentials.client.id", "clientId"),
		secret: either("sasl.oauthbearer.client.credentials.client.secret", "clientSecret"),
		scope:  either("sasl.oauthbearer.scope", "scope"),
	}
	if e.id == "" || e.secret == "" {
		return nil, errors.New(
			"sasl.oauthbearer.client.credentials.client.id and .client.secret must be set, to get a token from " + tokenURL)
	}
	if strings.EqualFold(s.get("sasl.oauthbearer.header.urlencode"), "true") {
		e.id, e.secret = url.QueryEscape(e.id), url.QueryEscape(e.secret)
	}
	var err error
	e.client, _, err = newHTTP(s, options)
	return e, err
}

func (e *endpoint) token(ctx context.Context) (string, error) {
	form := "grant_type=client_credentials"
	if e.scope != "" {
		form += "&scope=" + url.QueryEscape(e.scope)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.address.String(), strings.NewReader(form))
	if err != nil {
		return "", err
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(e.id+":"+e.secret)))
	text, err := ask(e.client, req)
	if err != nil {
		return "", err
	}
	var answer struct {
		Access string `json:"access_token"`
		ID     string `json:"id_token"`
	}
	if err := json.Unmarshal([]byte(text), &answer); err != nil || answer.Access+answer.ID == "" {
		return "", fmt.Errorf("the answer of %s has no access_token", e.address.Redacted())
	}
	return strings.TrimSpace(cmp.Or(answer.Access, answer.ID)), nil
}
