package client

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"gregor/internal/auth/tls"
	"gregor/internal/config"
)

// Kafka's security.protocol says both whether to use TLS and whether to log in.
func protocol(props map[string]string) (useTLS, useSASL bool, err error) {
	switch p := strings.ToUpper(strings.TrimSpace(props["security.protocol"])); p {
	case "PLAINTEXT":
		return false, false, nil
	case "":
		if _, set := props["security.protocol"]; set { // a template's variable was empty; Kafka's clients refuse it too
			return false, false, errors.New("security.protocol is empty, but must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
		}
		return false, false, nil
	case "SSL":
		return true, false, nil
	case "SASL_PLAINTEXT":
		return false, true, nil
	case "SASL_SSL":
		return true, true, nil
	default:
		return false, false, fmt.Errorf("security.protocol is %q, but must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", p)
	}
}

// secure has the TLS settings of a client, nil if security.protocol does not ask for TLS. It prints their warnings.
func secure(props map[string]string, warnings io.Writer) (*tls.Client, error) {
	use, _, err := protocol(props)
	if err != nil || !use {
		return nil, err
	}
	var level slog.LevelVar
	level.Set(slog.LevelError) // the log is for what the client notices later; the warnings of the start are printed below
	defer level.Set(slog.LevelWarn)
	log := slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: &level}))
	client, err := tls.NewLoggingClient(tls.Properties(props), log)
	if err != nil {
		return nil, err
	}
	for _, text := range client.Warnings() {
		fmt.Fprintln(warnings, "WARN", text)
	}
	return client, nil
}

// TLS has the ssl.* settings of a client, whatever security.protocol says.
func TLS(props map[string]string) (*tls.Client, error) {
	props, err := WithJava(props, config.UsesTLS)
	if err != nil {
		return nil, err
	}
	return tls.NewClient(tls.Properties(props))
}
