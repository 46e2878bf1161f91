package container

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/properties"
)

func (s *Settings) addVariables(env map[string]string, root string) error {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		key, ok := propertyName(name)
		if !ok || env[name] == "" && (key == "listeners" || key == "advertised.listeners") {
			continue
		}
		value, err := propertyValue(env[name])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		s.Properties[key], s.variables[key] = value, name
	}
	if name := s.variables["advertised.listeners"]; name != "" && s.Properties["listeners"] == "" {
		host := regexp.MustCompile(`://[^,]*:`)
		s.Properties["listeners"], s.variables["listeners"] = host.ReplaceAllString(s.Properties["advertised.listeners"], "://0.0.0.0:"), name
	}
	return s.addSecrets(filepath.Join(root, secretsDir))
}

// propertyName maps KAFKA_A_B__C___D to a.b_c-d. Variables for Java and its logging are no properties.
func propertyName(variable string) (string, bool) {
	name, ok := strings.CutPrefix(variable, "KAFKA_")
	switch name {
	case "", "VERSION", "OPTS", "HEAP_OPTS", "GC_LOG_OPTS", "JVM_PERFORMANCE_OPTS", "JMX_OPTS", "JMX_HOSTNAME", "JMX_PORT",
		"LOG4J_OPTS", "LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL":
		return "", false
	}
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(name)), ok
}

// propertyValue reads a value as in a properties file, with escapes and continued lines, because Apache Kafka's image writes it into one.
// Other line breaks stay in the value: they never begin another setting.
func propertyValue(text string) (string, error) {
	oneLine := strings.NewReplacer(`\\`, `\\`, "\\\r\n", "\\\n", "\\\n", "\\\n", "\n", `\n`, "\r", `\r`)
	parsed, err := properties.Parse([]byte("value=" + oneLine.Replace(strings.TrimRight(text, "\r\n"))))
	return parsed["value"], err
}

// addSecrets turns the names of files in dir into the locations and passwords of key stores.
func (s *Settings) addSecrets(dir string) error {
	for _, secret := range []struct{ from, to string }{
		{"ssl.keystore.filename", "ssl.keystore.location"},
		{"ssl.keystore.credentials", "ssl.keystore.password"},
		{"ssl.key.credentials", "ssl.key.password"},
		{"ssl.truststore.filename", "ssl.truststore.location"},
		{"ssl.truststore.credentials", "ssl.truststore.password"},
	} {
		variable, file := s.variables[secret.from], s.Properties[secret.from]
		delete(s.Properties, secret.from)
		if variable == "" || file == "" {
			continue
		}
		value := filepath.Join(dir, file)
		content, err := os.ReadFile(value)
		if err != nil {
			return fmt.Errorf("%s: %w; mount the file in %s, readable for user %d", variable, err, secretsDir, os.Getuid())
		}
		if strings.HasSuffix(secret.to, ".password") {
			value = strings.TrimRight(strings.TrimPrefix(string(content), "\ufeff"), "\r\n")
		}
		s.Properties[secret.to], s.variables[secret.to] = value, variable
	}
	return nil
}
