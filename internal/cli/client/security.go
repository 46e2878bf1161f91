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

// protocol parses security.protocol, which selects both TLS and SASL.
func protocol(props map[string]string) (useTLS, useSASL bool, err error) {
	switch p := strings.ToUpper(strings.TrimSpace(props["security.protocol"])); p {
	case "PLAINTEXT":
		return false, false, nil
	case "":
		// An empty value usually comes from an unset template variable, and must not select
		// plaintext. Kafka's clients reject it too.
		if _, set := props["security.protocol"]; set {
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

// secure loads a client's TLS settings, and prints any warnings about them. It returns nil if
// security.protocol does not use TLS.
func secure(props map[string]string, warnings io.Writer) (*tls.Client, error) {
	use, _, err := protocol(props)
	if err != nil || !use {
		return nil, err
	}
	var level slog.LevelVar
	// Suppress logged warnings while the settings are loaded, because they are printed below. The
	// logger is for later problems.
	level.Set(slog.LevelError)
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

// TLS loads a client's ssl.* settings, regardless of security.protocol.
func TLS(props map[string]string) (*tls.Client, error) {
	props, err := WithJava(props, config.UsesTLS)
	if err != nil {
		return nil, err
	}
	return tls.NewClient(tls.Properties(props))
}
