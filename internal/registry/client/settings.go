package client

import (
	"context"
	"net/http"
)

type levelBody struct {
	Level string `json:"compatibilityLevel"`
}

// Level returns the effective compatibility level of a subject, or of the whole registry if subject
// is empty.
func (c *Client) Level(ctx context.Context, subject string) (string, error) {
	answer, err := ask[levelBody](ctx, c, get(flag("defaultToGlobal", true), settingPath("config", subject)...))
	// Some registries ignore defaultToGlobal, so ask for the global level explicitly.
	if subject != "" && (IsNotFound(err) || err == nil && answer.Level == "") {
		return c.Level(ctx, "")
	}
	return answer.Level, err
}

// OwnLevel returns the compatibility level that is set on the subject itself, or "".
func (c *Client) OwnLevel(ctx context.Context, subject string) (string, error) {
	answer, err := ask[levelBody](ctx, c, get(nil, "config", subject))
	if IsNotFound(err) {
		return "", nil
	}
	return answer.Level, err
}

// SetLevel sets the compatibility level of a subject, or of the whole registry if subject is empty.
func (c *Client) SetLevel(ctx context.Context, subject, level string) error {
	return c.do(ctx, request{http.MethodPut, settingPath("config", subject), nil, map[string]string{"compatibility": level}}, &struct{}{})
}

// ResetConfig deletes the config of a subject, including its compatibility level. The mode is not
// part of the config.
func (c *Client) ResetConfig(ctx context.Context, subject string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: settingPath("config", subject)}, nil)
}

type modeBody struct {
	Mode string `json:"mode"`
}

// Mode returns the effective mode of a subject, or of the whole registry if subject is empty.
func (c *Client) Mode(ctx context.Context, subject string) (string, error) {
	answer, err := ask[modeBody](ctx, c, get(flag("defaultToGlobal", true), settingPath("mode", subject)...))
	if subject != "" && IsNotFound(err) {
		return c.Mode(ctx, "")
	}
	return answer.Mode, err
}

// SetMode sets the mode of a subject, or of the whole registry if subject is empty. Changing to
// IMPORT requires force if schemas already exist.
func (c *Client) SetMode(ctx context.Context, subject, mode string, force bool) error {
	return c.do(ctx, request{http.MethodPut, settingPath("mode", subject), flag("force", force), modeBody{mode}}, &struct{}{})
}

// ResetMode deletes the mode of a subject, so that the subject inherits its mode again.
func (c *Client) ResetMode(ctx context.Context, subject string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: settingPath("mode", subject)}, nil)
}

func settingPath(kind, subject string) []string {
	if subject == "" {
		return []string{kind}
	}
	return []string{kind, subject}
}
