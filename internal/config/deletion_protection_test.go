package config

import (
	"strings"
	"testing"
)

func TestBrokersRefuseAProtectionThatTheyWouldIgnore(t *testing.T) {
	for line, refused := range map[string]bool{
		"deletion.protection=true":           true,
		"log.deletion.protection.enable=yes": true,
		"deletion.protection=false":          false,
		"deleted.topic.retention.hours=24":   true,
		"deleted.topic.retention.ms=24":      false,
	} {
		key, value, _ := strings.Cut(line, "=")
		_, _, inFile := ParseBroker(withJava("PLAINTEXT", "", line))
		atRunTime := ValidateBrokerUpdate(nil, map[string]string{key: value}, false)
		if (inFile != nil) != refused || (atRunTime != nil) != refused {
			t.Errorf("%s has the error %v in the file, and %v at run time", line, inFile, atRunTime)
		}
	}
}
