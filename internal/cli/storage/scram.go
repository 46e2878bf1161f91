package storage

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// scramUsers parses the values of --add-scram into the cluster's initial users. If a value has no
// iteration count, it gets the highest count among the users of the same mechanism. SCRAM tells any
// client a user's count before the login, so an unusual count would reveal that the user exists.
func scramUsers(arguments []string) (users []*metadata.UserScramCredentialRecord, err error) {
	highest := map[int8]int32{} // by mechanism
	for _, text := range arguments {
		u, err := scramUser(text, sasl.MinIterations)
		if err != nil {
			return nil, err
		}
		highest[u.Mechanism] = max(highest[u.Mechanism], u.Iterations)
		users = append(users, u)
	}
	for i, u := range users {
		if u.Iterations == highest[u.Mechanism] {
			continue
		}
		if users[i], err = scramUser(arguments[i], highest[u.Mechanism]); err != nil {
			return nil, err
		}
	}
	return users, nil
}

// NewScramUser returns the record of a user of SCRAM-SHA-256 or SCRAM-SHA-512.
func NewScramUser(mechanism, name, password string) (*metadata.UserScramCredentialRecord, error) {
	return scramRecord(mechanism, map[string]string{"name": name, "password": password}, sasl.MinIterations)
}

// scramMechanism returns the code of a mechanism in metadata records, or 0 for an unknown name.
func scramMechanism(name string) int8 {
	return int8(slices.Index([]string{sasl.ScramSHA256, sasl.ScramSHA512}, name) + 1)
}

// checkScramPasswords refuses the values of --add-scram whose password is a placeholder. scramUser
// reports all other mistakes.
func checkScramPasswords(props map[string]string, arguments []string) error {
	for _, text := range arguments {
		mechanism, settings, _ := strings.Cut(strings.TrimSpace(text), "=[")
		given, _ := scramSettings(strings.TrimSuffix(settings, "]"))
		if err := config.CheckScramPassword(props, mechanism, given["password"]); err != nil {
			return err
		}
	}
	return nil
}

// scramUser parses MECHANISM=[name=...,password=...]. Instead of the password, salt and
// saltedpassword may be given in base64. The error messages are Kafka's, but do not quote the parts
// of the argument that may contain the password.
func scramUser(text string, defaultIterations int32) (*metadata.UserScramCredentialRecord, error) {
	mechanism, config, ok := strings.Cut(strings.TrimSpace(text), "=")
	if !ok {
		return nil, errors.New("Failed to find equals sign in SCRAM argument")
	}
	if scramMechanism(mechanism) == 0 {
		return nil, fmt.Errorf("The add-scram mechanism %s is not supported.", mechanism)
	}
	config, opens := strings.CutPrefix(config, "[")
	config, closes := strings.CutSuffix(config, "]")
	switch {
	case !opens:
		return nil, errors.New("Expected configuration string to start with [")
	case !closes:
		return nil, errors.New("Expected configuration string to end with ]")
	}
	given, err := scramSettings(config)
	if err != nil {
		return nil, err
	}
	// If the password is already salted, assume that it was hashed with Kafka's default number of
	// iterations.
	iterations := int64(sasl.MinIterations)
	if _, hasPassword := given["password"]; hasPassword {
		iterations = int64(defaultIterations)
	}
	if text, ok := given["iterations"]; ok {
		if iterations, err = strconv.ParseInt(text, 10, 32); err != nil {
			return nil, errors.New("Failed to parse iterations count: " + text)
		}
	}
	switch {
	case iterations < sasl.MinIterations:
		return nil, fmt.Errorf("The 'iterations' value must be >= %d for add-scram using %s", sasl.MinIterations, mechanism)
	case iterations > sasl.MaxIterations:
		return nil, fmt.Errorf("The 'iterations' value must be <= %d for add-scram using %s", sasl.MaxIterations, mechanism)
	}
	return scramRecord(mechanism, given, int32(iterations))
}

func scramRecord(mechanism string, given map[string]string, iterations int32) (*metadata.UserScramCredentialRecord, error) {
	c, err := scramCredential(mechanism, given, iterations)
	if err != nil {
		return nil, err
	}
	return &metadata.UserScramCredentialRecord{
		Name: given["name"], Mechanism: scramMechanism(mechanism), Salt: c.Salt,
		StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations,
	}, nil
}

// scramSettings reads name=value,name=value. Values may be in quotes.
func scramSettings(config string) (map[string]string, error) {
	given := map[string]string{}
	for _, part := range strings.Split(config, ",") {
		name, value, ok := strings.Cut(part, "=")
		if !ok {
			return nil, errors.New("No equals sign found in SCRAM component")
		}
		if len(value) >= 2 && strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
			value = value[1 : len(value)-1]
		}
		if !slices.Contains([]string{"name", "salt", "iterations", "password", "saltedpassword"}, name) {
			return nil, errors.New("Unknown SCRAM configurations: " + name)
		}
		given[name] = value
	}
	if _, ok := given["name"]; !ok {
		return nil, errors.New("You must supply 'name' to add-scram")
	}
	return given, nil
}

func scramCredential(mechanism string, given map[string]string, iterations int32) (c sasl.ScramCredential, err error) {
	password, hasPassword := given["password"]
	salted, isSalted := given["saltedpassword"]
	salt := []byte(rand.Text())
	if text, ok := given["salt"]; ok {
		if salt, err = base64.StdEncoding.DecodeString(text); err != nil {
			return c, errors.New("Failed to decode given salt: it must be base64")
		}
	} else if isSalted && !hasPassword {
		return c, errors.New("You must supply 'salt' with 'saltedpassword' to add-scram")
	}
	switch {
	case hasPassword:
		return sasl.NewScramCredential(mechanism, password, salt, iterations)
	case !isSalted:
		return c, errors.New("You must supply one of 'password' or 'saltedpassword' to add-scram")
	}
	key, err := base64.StdEncoding.DecodeString(salted)
	if err != nil {
		return c, errors.New("Failed to decode given saltedPassword: it must be base64")
	}
	return sasl.SaltedCredential(mechanism, key, salt, iterations), nil
}
