package clientconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Protocol parses security.protocol, which selects both TLS and SASL.
func Protocol(props map[string]string) (useTLS, useSASL bool, err error) {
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

// Duration parses a setting in milliseconds. It returns fallback if the setting is missing.
func Duration(props map[string]string, key string, fallback time.Duration) (time.Duration, error) {
	v, ok := props[key]
	if !ok {
		return fallback, nil
	}
	ms, err := strconv.ParseInt(strings.TrimSpace(v), 10, 32)
	if err != nil || ms < 0 {
		return 0, fmt.Errorf("%s is %q, but must be a number of milliseconds from 0 to 2147483647", key, v)
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// Below returns the settings whose names begin with prefix, without that prefix.
func Below(props map[string]string, prefix string) map[string]string {
	below := map[string]string{}
	for key, value := range props {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			below[rest] = value
		}
	}
	return below
}
