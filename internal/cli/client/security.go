package client

import (
	"fmt"
	"io"
	"log/slog"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
)

// secure loads a client's TLS settings, and prints any warnings about them. It returns nil if
// security.protocol does not use TLS.
func secure(props map[string]string, warnings io.Writer) (*tls.Client, error) {
	use, _, err := clientconfig.Protocol(props)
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
