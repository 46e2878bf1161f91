package container

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/cli/container/images"
	"gregor/internal/config"
)

const secretsDir = "/etc/kafka/secrets"

func (s *Settings) addVariables() error {
	for _, name := range sortedNames(s.env) {
		key := propertyName(images.Broker, "KAFKA_", name)
		if key == "" {
			s.warnAboutPrefix(name)
			continue
		}
		if isBitnamiVariable(name) || isEmptyListeners(key, s.env[name]) {
			continue
		}
		value, err := propertyValue(s.env[name])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		s.set(key, value, name)
	}
	return nil
}

func isEmptyListeners(key, value string) bool {
	return value == "" && (key == "listeners" || key == "advertised.listeners")
}

// propertyName maps PREFIX_A_B__C___D to a.b_c-d. It returns "" for variables that are not settings
// of the role, such as JVM and log4j options.
func propertyName(role images.Role, prefix, variable string) string {
	name, hasPrefix := strings.CutPrefix(variable, prefix)
	if key, isListed := renamed(role, variable); isListed || !hasPrefix {
		return key
	}
	return dotted(name)
}

// readFileVariables replaces each variable NAME_FILE with a variable NAME that holds the file's
// content, if isSupported(NAME).
func (c *Container) readFileVariables(isSupported func(name string) bool) error {
	for _, variable := range sortedNames(c.env) {
		name, ok := strings.CutSuffix(variable, "_FILE")
		if !ok || !isSupported(name) {
			continue
		}
		path := c.env[variable]
		delete(c.env, variable)
		if path == "" {
			continue
		}
		text, err := readSecret(c.path(path))
		if err != nil {
			return fmt.Errorf("%s: %w; mount the file, readable for user %d", variable, err, os.Getuid())
		}
		c.env[name] = text
	}
	return nil
}

func dotted(name string) string {
	if name == "ZOOKEEPER_CLIENTCNXNSOCKET" || name == "ZOOKEEPER_CLIENT_CNXN_SOCKET" {
		return "zookeeper.clientCnxnSocket" // the only setting with capitals
	}
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(name))
}

// warnAboutPrefix warns about a variable that names a security setting but lacks the prefix KAFKA_.
func (s *Settings) warnAboutPrefix(variable string) {
	key := dotted(variable)
	_, afterPrefix, _ := strings.Cut(key, ".")
	for _, key := range []string{key, afterPrefix} {
		if config.IsAboutSecurity(key) && config.Lookup(config.ScopeBroker, key) != nil {
			s.warn(variable, "this variable is ignored and protects nothing: the variables of settings begin with KAFKA_")
			return
		}
	}
}

// propertyValue decodes an environment variable's value as if it stood in a properties file, which
// is where Apache Kafka's Docker image puts it. Escapes and line continuations therefore work. An
// unescaped line break stays in the value, so it cannot start another setting.
func propertyValue(text string) (string, error) {
	oneLine := strings.NewReplacer(`\\`, `\\`, "\\\r\n", "\\\n", "\\\n", "\\\n", "\n", `\n`, "\r", `\r`)
	parsed, err := properties.Parse([]byte("value=" + oneLine.Replace(strings.TrimRight(text, "\r\n"))))
	return parsed["value"], err
}

// secretKeys maps the Docker image's properties that name a file in secretsDir to Kafka's TLS
// settings.
var secretKeys = []struct{ from, to string }{
	{"ssl.keystore.filename", "ssl.keystore.location"},
	{"ssl.keystore.credentials", "ssl.keystore.password"},
	{"ssl.key.credentials", "ssl.key.password"},
	{"ssl.truststore.filename", "ssl.truststore.location"},
	{"ssl.truststore.credentials", "ssl.truststore.password"},
}

// addSecrets translates the properties that name a secret file into Kafka's TLS settings. For
// example, ssl.keystore.credentials becomes ssl.keystore.password, with the file's content as the
// value. Per-listener properties are translated too.
func (s *Settings) addSecrets() error {
	for _, key := range slices.Sorted(maps.Keys(s.Properties)) {
		for _, secret := range secretKeys {
			prefix, ok := strings.CutSuffix(key, secret.from)
			if !ok || prefix != "" && !strings.HasPrefix(prefix, "listener.name.") {
				continue
			}
			variable, file := s.variables[key], s.Properties[key]
			delete(s.Properties, key)
			// If a listener's location or password is also set directly, keep that value.
			// Confluent's image would use it too, because it ignores per-listener *_FILENAME and
			// *_CREDENTIALS variables.
			_, isSet := s.Properties[prefix+secret.to]
			if variable == "" || file == "" || prefix != "" && isSet {
				continue
			}
			value := filepath.Join(s.root, secretsDir, file)
			content, err := readSecret(value)
			if err != nil {
				return fmt.Errorf("%s: %w; mount the file in %s, readable for user %d", variable, err, secretsDir, os.Getuid())
			}
			if strings.HasSuffix(secret.to, ".password") {
				value = content
			}
			s.set(prefix+secret.to, value, variable)
		}
	}
	return nil
}

// maxSecretBytes limits the size of a secret file. It exceeds any realistic key store.
const maxSecretBytes = 16 << 20

// readSecret returns the text of a file, without the line breaks at its end.
func readSecret(path string) (string, error) {
	data, err := userfile.Read(path, maxSecretBytes)
	if err != nil {
		return "", err
	}
	text, err := properties.Decode(data)
	if err != nil {
		text = string(data) // The file is not text, for example a key store.
	}
	return strings.TrimRight(text, "\r\n"), nil
}
