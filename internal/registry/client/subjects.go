package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gregor/internal/base/words"
)

// ErrAlias is wrapped by the error that CheckDeletable returns for an alias.
var ErrAlias = errors.New("is an alias")

// SplitContext splits a subject into its ":.context:" prefix, which may be empty, and the bare
// name.
func SplitContext(subject string) (prefix, bare string) {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		name, bare, _ := strings.Cut(rest, ":")
		return ":." + name + ":", bare
	}
	return "", subject
}

// InContextOf adds the context prefix of referrer to subject. Both arguments are subject names. If
// subject already has a context prefix, it keeps that prefix.
func InContextOf(referrer, subject string) string {
	inherited, _ := SplitContext(referrer)
	own, bare := SplitContext(subject)
	return cmp.Or(own, inherited) + bare
}

// CheckDeletable returns an error if subject is an alias, because Delete would delete the versions
// of the alias's target.
//
// It recognizes an alias by the subject's config. The subject name in a fetched version is no
// reliable sign: it also differs from the requested name if the registry's URL contains a context.
func (c *Client) CheckDeletable(ctx context.Context, subject string) error {
	type config struct {
		Alias string `json:"alias"`
	}
	own, err := ask[config](ctx, c, get(nil, "config", subject))
	target := InContextOf(subject, own.Alias)
	switch {
	case Status(err) == http.StatusForbidden:
		return fmt.Errorf("cannot check whether %s is an alias, so nothing was deleted: %w", subject, err)
	case err != nil && !IsNotFound(err):
		return err
	case own.Alias == "" || target == subject:
		return nil
	}
	return fmt.Errorf(
		"%s %w of %s, so nothing was deleted; name %[3]s to delete its versions, or remove the alias with gregor schemas config --reset --subject %s",
		subject, ErrAlias, target, words.Command(subject))
}
