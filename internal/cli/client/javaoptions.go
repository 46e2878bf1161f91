package client

import (
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

func javaOptions() jvm.Options { return jvm.Read(jvm.Tool, os.Getenv) }

// WithJava returns a copy of a tool's properties that also has Java's options from the environment. It fails if one of them asks for
// a protection that the tool does not give. Options without effect get no warning, because scripts read what tools print.
func WithJava(props map[string]string, uses config.Uses) (map[string]string, error) {
	props = tool.Merge(props)
	config.AddJava(props, javaOptions())
	if _, err := config.CheckJava(props, uses); err != nil {
		return nil, err
	}
	return props, nil
}
