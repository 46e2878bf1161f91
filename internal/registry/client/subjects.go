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

// InContextOf returns subject with the context prefix of the subject referrer, unless it has its
// own prefix. For example, InContextOf(":.dev:a", "b") is ":.dev:b".
func InContextOf(referrer, subject string) string {
	inherited, _ := SplitContext(referrer)
	own, bare := SplitContext(subject)
	return cmp.Or(own, inherited) + bare
}

// CheckDeletable returns an error if subject is an alias, because [Client.Delete] would delete the
// versions of the alias's target. It looks for the alias in the subject's config, which works even
// if the registry's URL contains a context.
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
