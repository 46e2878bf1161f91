package server

import (
	"gregor/internal/config"
	"gregor/internal/node"
)

// Check validates a properties file as kafka-server-start would in the current environment, without
// starting a node.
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
