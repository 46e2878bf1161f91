package config

import (
	"strconv"
	"testing"
)

func TestBrokersRefuseTheProtectionOfTopics(t *testing.T) {
	for _, key := range []string{"deletion.protection", "log.deletion.protection"} {
		for _, on := range []bool{false, true} {
			value := strconv.FormatBool(on)
			_, _, inFile := ParseBroker(withJava("PLAINTEXT", "", key+"="+value))
			atRunTime := ValidateBrokerUpdate(nil, map[string]string{key: value}, false)
			if (inFile != nil) != on || (atRunTime != nil) != on {
				t.Errorf("%s=%s has the error %v in the file, and %v at run time", key, value, inFile, atRunTime)
			}
		}
	}
}
