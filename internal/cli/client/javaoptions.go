package client

import (
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

func javaOptions() jvm.Options { return jvm.Read(jvm.Tool, os.Getenv) }

// WithJava returns a copy of props, extended with the JVM options from the environment. It fails if
// an option requests a security feature that the tool lacks. It does not warn about options without
// effect, because scripts parse the output of tools.
func WithJava(props map[string]string, uses config.Uses) (map[string]string, error) {
	props = tool.Merge(props)
	config.AddJava(props, javaOptions())
	if _, err := config.CheckJava(props, uses); err != nil {
		return nil, err
	}
	return props, nil
}
