package client

import (
	"context"
	"net/http"
)

// Level returns the compatibility level that is in force for a subject. Here and below, the subject "" is the whole registry.
func (c *Client) Level(ctx context.Context, subject string) (string, error) {
	type config struct {
		Level string `json:"compatibilityLevel"`
	}
	answer, err := ask[config](ctx, c, get(flag("defaultToGlobal", true), settingPath("config", subject)...))
	if subject != "" && (IsNotFound(err) || err == nil && answer.Level == "") { // not every registry knows defaultToGlobal
		return c.Level(ctx, "")
	}
	return answer.Level, err
}

// SetLevel sets the compatibility level.
func (c *Client) SetLevel(ctx context.Context, subject, level string) error {
	return c.do(ctx, request{http.MethodPut, settingPath("config", subject), nil, map[string]string{"compatibility": level}}, &struct{}{})
}

// ResetConfig removes the level and all other settings but the mode.
func (c *Client) ResetConfig(ctx context.Context, subject string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: settingPath("config", subject)}, nil)
}

type modeBody struct {
	Mode string `json:"mode"`
}

// Mode returns the mode that is in force for a subject.
func (c *Client) Mode(ctx context.Context, subject string) (string, error) {
	answer, err := ask[modeBody](ctx, c, get(flag("defaultToGlobal", true), settingPath("mode", subject)...))
	if subject != "" && IsNotFound(err) {
		return c.Mode(ctx, "")
	}
	return answer.Mode, err
}

// SetMode sets the mode. IMPORT needs force where there are schemas.
func (c *Client) SetMode(ctx context.Context, subject, mode string, force bool) error {
	return c.do(ctx, request{http.MethodPut, settingPath("mode", subject), flag("force", force), modeBody{mode}}, &struct{}{})
}

// ResetMode removes the mode.
func (c *Client) ResetMode(ctx context.Context, subject string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: settingPath("mode", subject)}, nil)
}

func settingPath(kind, subject string) []string {
	if subject == "" {
		return []string{kind}
	}
	return []string{kind, subject}
}
