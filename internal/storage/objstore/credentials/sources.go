package credentials

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/base/charset"
	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

// maxTextBytes limits the size of a credentials file, of a token file, and of a response from a
// credentials service.
const maxTextBytes = 1 << 20

// errNotSetUp means that a source is not configured, so that the next source may be tried.
var errNotSetUp = errors.New("not set up")

func notSetUp(format string, args ...any) error {
	return &notSetUpError{reason: fmt.Sprintf(format, args...)}
}

type notSetUpError struct{ reason string }

func (e *notSetUpError) Error() string { return e.reason }
func (e *notSetUpError) Unwrap() error { return errNotSetUp }

type sources struct {
	Options
	Host
	// found is the source that has supplied the credentials, such as the environment or a file.
	// Refreshes use only this source. Otherwise a briefly missing file could switch a running
	// broker to the EC2 instance role.
	found Source
}

func (s *sources) env(name string) string {
	if s.Getenv == nil {
		return ""
	}
	return strings.TrimSpace(s.Getenv(name))
}

func (s *sources) property(key string) string {
	if s.Property == nil {
		return ""
	}
	value, _ := s.Property(key)
	return strings.TrimSpace(value)
}

// fetch returns the keys of the first source that is configured. If that source fails, the search
// ends, because the next source could yield an identity that the operator has not chosen.
func (s *sources) fetch(ctx context.Context) (Keys, error) {
	if s.AccessKey != "" {
		return Keys{Access: s.AccessKey, Secret: s.SecretKey, Token: s.SessionToken, Origin: "the settings"}, nil
	}
	if s.File != "" {
		return s.fromFile()
	}
	order := []Source{SystemProperties, Environment, WebIdentity, Profile, Container, Instance}
	if only := cmp.Or(s.Source, s.found); only != Default {
		order = []Source{only}
	}
	var reasons []string
	for _, source := range order {
		keys, err := s.from(ctx, source)
		if err == nil {
			s.found = source
		}
		if !errors.Is(err, errNotSetUp) {
			return keys, err
		}
		// Java system properties rarely hold credentials. Mention them in the error only if no
		// other source was tried.
		if source != SystemProperties || len(order) == 1 {
			reasons = append(reasons, err.Error())
		}
	}
	return Keys{}, unusable("the settings have no access key; %s", strings.Join(reasons, "; "))
}

func (s *sources) from(ctx context.Context, source Source) (Keys, error) {
	switch source {
	case SystemProperties:
		return lookUpKeys(s.property, "Java's system properties", "aws.accessKeyId", "aws.secretAccessKey", "aws.sessionToken")
	case Environment:
		return lookUpKeys(s.env, "the environment", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
	case WebIdentity:
		return s.fromWebIdentity(ctx)
	case Profile:
		return s.fromProfile(ctx)
	case Container:
		return s.fromContainer(ctx)
	case Instance:
		return s.fromInstance(ctx)
	case Anonymous:
		return Keys{Origin: "nowhere (the requests are anonymous)"}, nil
	}
	return Keys{}, unusable("the source %d is not known", source)
}

// lookUpKeys looks up the access key, the secret key and the session token under the given names.
func lookUpKeys(value func(name string) string, origin, access, secret, token string) (Keys, error) {
	keys := Keys{Access: value(access), Secret: value(secret), Token: value(token), Origin: origin}
	switch {
	case keys.Access == "" && keys.Secret == "":
		return Keys{}, notSetUp("%s is not set in %s", access, origin)
	case keys.Access == "" || keys.Secret == "":
		return Keys{}, unusable("only one of %s and %s is set in %s", access, secret, origin)
	}
	return keys, nil
}

func (s *sources) fromFile() (Keys, error) {
	text, err := userfile.ReadRegular(s.File, maxTextBytes)
	if err != nil {
		return Keys{}, unusable("%w", err)
	}
	values, err := properties.Parse(text)
	if err != nil {
		// The error of the parser may quote a secret.
		return Keys{}, unusable("%s is not a valid properties file", s.File)
	}
	value := func(key string) string {
		return strings.TrimSpace(cmp.Or(values["rsm.config.storage."+key], values[key]))
	}
	keys, err := lookUpKeys(value, "the file "+s.File, "aws.access.key.id", "aws.secret.access.key", "aws.session.token")
	if errors.Is(err, errNotSetUp) {
		return Keys{}, unusable("%v", err)
	}
	return keys, err
}

// readToken reads a file that holds one token, which its issuer replaces from time to time.
func readToken(path string) (string, error) {
	data, err := userfile.ReadRegular(path, maxTextBytes)
	if err != nil {
		return "", unusable("reading the token: %w", err)
	}
	text, err := charset.Decode(data)
	if err != nil {
		return "", unusable("reading the token: %s %w", path, err)
	}
	return strings.TrimSpace(text), nil
}
