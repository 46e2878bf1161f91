package secure

import (
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/auth/tls"
)

// names are ZooKeeper's names of the settings that package tls knows by Kafka's.
var names = map[string]string{
	"ssl.keystore.location": "ssl.keyStore.location", "ssl.truststore.location": "ssl.trustStore.location",
	"ssl.cipher.suites": "ssl.ciphersuites",
}

// TLSSettings gives package tls its settings. values has ZooKeeper's, such as ssl.keyStore.location.
func TLSSettings(values func(key string) string) tls.Settings {
	return func(key string) (string, bool) {
		text := ""
		switch key {
		case "ssl.keystore.type":
			text = storeType(values, "ssl.keyStore")
		case "ssl.truststore.type":
			text = storeType(values, "ssl.trustStore")
		case "ssl.keystore.password", "ssl.key.password": // ZooKeeper has one password for the store and its key
			text = storePassword(values, "ssl.keyStore")
		case "ssl.truststore.password":
			if values("ssl.trustStore.location") != "" { // unlike Kafka, ZooKeeper ignores a password without a store
				text = storePassword(values, "ssl.trustStore")
			}
		case "ssl.enabled.protocols":
			text = values("ssl.enabledProtocols")
			if one := values("ssl.protocol"); text == "" && one != "TLS" {
				text = one
			}
		case "ssl.client.auth":
			text = map[string]string{"": "required", "need": "required", "want": "requested", "none": "none"}[strings.ToLower(values("ssl.clientAuth"))]
		case "ssl.endpoint.identification.algorithm":
			return "", strings.EqualFold(values("ssl.hostnameVerification"), "false")
		case "ssl.allow.dn.changes", "ssl.allow.san.changes":
			text = "true"
		default:
			text = values(names[key])
		}
		return text, text != ""
	}
}

// storeType is the form of a store. Without a setting the name of the file says it.
func storeType(values func(string) string, store string) string {
	if kind := values(store + ".type"); kind != "" {
		return kind
	}
	if strings.EqualFold(filepath.Ext(values(store+".location")), ".pem") {
		return "PEM"
	}
	return "JKS"
}

// storePassword is the password of a store, or the content of the file that has it.
func storePassword(values func(string) string, store string) string {
	path := values(store + ".passwordPath")
	if path == "" {
		return values(store + ".password")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "" // then the store cannot be opened, and the error names its password
	}
	return strings.TrimRight(string(text), "\r\n")
}

// Explain writes ZooKeeper's names of settings into an error of package tls.
func Explain(err error) string {
	return strings.NewReplacer(
		"ssl.keystore", "ssl.keyStore", "ssl.truststore", "ssl.trustStore", "ssl.key.password", "ssl.keyStore.password",
		"ssl.cipher.suites", "ssl.ciphersuites", "ssl.enabled.protocols", "ssl.enabledProtocols",
	).Replace(err.Error())
}
