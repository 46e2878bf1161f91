package server

import (
	"gregor/internal/config"
	"gregor/internal/node"
)

// Check returns the warnings and the error that kafka-server-start would have for a properties file, in this environment. It starts
// nothing.
func Check(file string) ([]config.Warning, error) {
	props, err := Properties(file, nil)
	if err != nil {
		return nil, err
	}
	values, warnings, err := config.ParseBroker(props)
	if err != nil {
		return nil, err
	}
	return warnings, node.Check(values)
}
