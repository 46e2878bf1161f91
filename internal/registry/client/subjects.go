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

// ErrAlias is wrapped by the refusal of CheckDeletable.
var ErrAlias = errors.New("is an alias")

// SplitContext takes ":.context:" from the front of a subject.
func SplitContext(subject string) (prefix, bare string) {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		name, bare, _ := strings.Cut(rest, ":")
		return ":." + name + ":", bare
	}
	return "", subject
}

// InContextOf gives a subject without a context that of the referrer.
func InContextOf(referrer, subject string) string {
	inherited, _ := SplitContext(referrer)
	own, bare := SplitContext(subject)
	return cmp.Or(own, inherited) + bare
}

// CheckDeletable refuses an alias, for which Delete would delete the versions of its target. It reads the subject's config, because the
// subject in a version also differs with a context in the URL.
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
	return fmt.Errorf("%s %w of %s, so nothing was deleted; name %[3]s to delete its versions, or remove the alias with gregor schemas config --reset --subject %s",
		subject, ErrAlias, target, words.Command(subject))
}
